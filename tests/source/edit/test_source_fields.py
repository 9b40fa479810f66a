"""Edits of the fields in source files."""

import pytest

from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.fields import SourceFiles


def test_file_encrypted_with_sops_is_not_edited():
    texts = {"plain": "memory: 1Gi\n", "sops": "memory: 1Gi\nsops: {mac: 'ENC[AES256_GCM,a]'}\n"}
    files = SourceFiles(texts.get)

    def edit(file):
        return files.set_values({files.descend(files.find_document(file), ("memory",)): "2Gi"})

    assert edit("plain") == {"plain": "memory: 2Gi\n"}
    with pytest.raises(UnsafeEditError):
        edit("sops")
