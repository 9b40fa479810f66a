"""The fingerprint of the installed Helm."""

from importlib.machinery import ModuleSpec

from qoslint.renderers.helm import renderers


def test_fingerprint_changes_with_library(tmp_path, monkeypatch):
    package = tmp_path / "helm_python"
    library = package / "lib" / "libhelm_c.so"
    library.parent.mkdir(parents=True)
    (package / "__init__.py").touch()
    (tmp_path / "helm_python_sdk-0.2.2.dist-info").mkdir()
    spec = ModuleSpec("helm_python", None, origin=str(package / "__init__.py"))
    monkeypatch.setattr(renderers, "find_spec", lambda _: spec)

    def fingerprint(content=None):
        if content is None:
            library.unlink()
        else:
            library.write_bytes(content)
        return renderers.fingerprint_helm("embedded", tmp_path)

    first = fingerprint(b"one")
    assert "helm_python_sdk-0.2.2" in first
    assert fingerprint(b"another") != first
    assert fingerprint() != first
    assert fingerprint(b"one") == first
