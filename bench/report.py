"""Measure the size, load time and update time of a report with 2,000 pods. Needs Chromium."""

import shutil
import statistics
import tempfile
from pathlib import Path

from generate import generate_manifests
from playwright.sync_api import sync_playwright

import qoslint

# Reading offsetHeight forces the layout, so that it is part of the measured time.
MEASURE_UPDATE = """(input, value) => {
  const start = performance.now();
  input.value = value;
  input.dispatchEvent(new Event("input"));
  document.body.offsetHeight;
  return performance.now() - start;
}"""


def main() -> None:
    with tempfile.TemporaryDirectory() as directory, sync_playwright() as playwright:
        Path(directory, "all.yaml").write_text(generate_manifests(2000), "utf-8")
        file = Path(directory, "report.html")
        file.write_text(qoslint.load(directory, nodes=["m6i.2xlarge"]).report().document, "utf-8")
        print(f"size: {file.stat().st_size / 1e6:.2f} MB")
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        for name, fragment in {
            "overview": "",
            "explorer": "view=nodes",
            "explorer, all pods on the node": "view=nodes"
            + "".join(f"&on.{i}=1" for i in range(2000)),
        }.items():
            page = browser.new_page()
            page.goto(f"{file.as_uri()}#{fragment}")
            load = page.evaluate("document.body.offsetHeight && performance.now()")
            control = page.locator("input").first
            update = statistics.median(control.evaluate(MEASURE_UPDATE, i) for i in range(15))
            print(f"{name}: opens in {load:.0f} ms, updates in {update:.0f} ms")


if __name__ == "__main__":
    main()
