"""The identity of renderers in cache keys."""

from qoslint.core.system.programs import fingerprint_programs


def test_copies_of_a_binary_share_a_fingerprint_but_scripts_do_not(tmp_path_factory):
    def install(content):
        path = tmp_path_factory.mktemp("bin") / "helm"
        path.write_bytes(content)
        path.chmod(0o755)
        return fingerprint_programs("helm", tmp_path_factory.mktemp("root"), str(path.parent))

    assert install(b"\x7fELF 1") == install(b"\x7fELF 1") != install(b"\x7fELF 2")
    assert install(b"#!/bin/sh\n") != install(b"#!/bin/sh\n")
