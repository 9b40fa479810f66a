"""Sample charts and Helm renderers."""

import gzip
import io
import os
import shutil
import tarfile
from pathlib import Path

import pytest

from qoslint.renderers.errors import RendererUnavailableError
from qoslint.renderers.helm import renderers
from qoslint.renderers.records import HelmRenderer

CHARTS = Path(__file__).with_name("charts")
BINARIES_VARIABLE = "QOSLINT_TEST_RENDERERS"
"""The environment variable that names a directory of official Helm binaries."""


def package_chart(source: Path, archive: Path) -> None:
    """Archive a chart like `helm package`."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as tar:
        for file in sorted(path for path in source.rglob("*") if path.is_file()):
            member = tarfile.TarInfo(f"{source.name}/{file.relative_to(source).as_posix()}")
            member.size = file.stat().st_size
            with file.open("rb") as content:
                tar.addfile(member, content)
    archive.write_bytes(gzip.compress(buffer.getvalue(), mtime=0))


def write_files(root: Path, files: dict[str, str]) -> Path:
    """Write the files under `root` and return it."""
    for name, text in files.items():
        path = root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
    return root


@pytest.fixture
def checkout(tmp_path):
    """A checkout with the chart `everything`, one of its subcharts packed."""
    shutil.copytree(CHARTS / "everything", tmp_path / "everything")
    package_chart(CHARTS / "packed", tmp_path / "everything/charts/packed-2.1.4.tgz")
    return tmp_path


def find_helm_binaries():
    """Return a renderer for each official Helm binary that is available."""
    directory = os.environ.get(BINARIES_VARIABLE)
    paths = sorted(Path(directory).glob("helm-*")) if directory else []
    return [
        HelmRenderer(
            "path", renderers.query_executable_version((str(path),), Path("/")), (str(path),)
        )
        for path in paths
    ]


def get_unavailable_reason(find_renderer, *arguments):
    """Return the reason why `find_renderer` finds no renderer."""
    with pytest.raises(RendererUnavailableError) as error:
        find_renderer(*arguments)
    return str(error.value)
