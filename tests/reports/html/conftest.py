"""A headless Chromium that opens reports."""

from importlib.util import find_spec

import pytest

import qoslint
from tests.programs import require, require_program


@pytest.fixture(scope="module")
def browser():
    require(find_spec("playwright"), "playwright")
    from playwright import sync_api

    program = require_program("chromium")
    with sync_api.sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=program)


@pytest.fixture
def open_report(browser, tmp_path):
    """Return a function that opens the report of a path or a project.

    A console message or a request fails the test.
    """
    page, problems, file = browser.new_page(), [], tmp_path / "report.html"
    page.set_default_timeout(10_000)
    page.on("console", lambda message: problems.append(message.text))
    page.on("pageerror", lambda error: problems.append(error.message))
    page.on("request", lambda request: problems.append(request.url))

    def open_page(source, fragment="", usage=(), **options):
        is_loaded = isinstance(source, qoslint.Project)
        project = source if is_loaded else qoslint.load(source, usage=usage, **options)
        file.write_text(project.report().document, "utf-8")
        page.goto("about:blank")
        page.goto(f"{file.as_uri()}#{fragment}")
        return page

    yield open_page
    page.close()
    assert [text for text in problems if not text.startswith((file.as_uri(), "data:"))] == []
