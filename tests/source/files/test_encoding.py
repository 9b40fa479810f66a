"""Text decoding and detection of encrypted files."""

import pytest

from qoslint.source.files.encoding import NotTextError, decode_text, is_sops_encrypted
from qoslint.source.files.worktree import SkipReason


@pytest.mark.parametrize(
    "content",
    [
        "é: 1".encode(),
        b"\xef\xbb\xbf" + "é: 1".encode(),
        b"\xff\xfe" + "é: 1".encode("utf-16-le"),
        b"\xfe\xff" + "é: 1".encode("utf-16-be"),
    ],
)
def test_decodes_encodings_supported_by_kubernetes(content):
    assert decode_text(content) == "é: 1"


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (b"\0GITCRYPT\0abc", SkipReason.GIT_CRYPT),
        (b"a: \0", SkipReason.BINARY),
        (b"a: \xff", SkipReason.NOT_UTF8),
        (b"\xff\xfea", SkipReason.NOT_UTF8),
        ("a: b".encode("utf-32"), SkipReason.UTF32),
        (b"\xff\xfe\0\0" + "a: b".encode("utf-32-le"), SkipReason.UTF32),
        (b"\0\0\xfe\xff" + "a: b".encode("utf-32-be"), SkipReason.UTF32),
    ],
)
def test_undecodable_content_reports_reason(content, reason):
    with pytest.raises(NotTextError) as caught:
        decode_text(content)
    assert caught.value.reason is reason


SOPS = "data: ENC[AES256_GCM,data:x,iv:y,tag:z,type:str]\nsops:\n  mac: ENC[AES256_GCM,data:x]\n"


def test_detects_sops_in_yaml_and_json():
    assert is_sops_encrypted(SOPS)
    assert is_sops_encrypted('{\n  "a": "ENC[AES256_GCM,data:x]",\n  "sops": {}\n}\n')


def test_sops_key_alone_is_not_encryption():
    assert not is_sops_encrypted("sops:\n  enabled: true\n")
    assert not is_sops_encrypted("data:\n  note: 'ENC[AES256_GCM,data:x]'\n  sops: x\n")
