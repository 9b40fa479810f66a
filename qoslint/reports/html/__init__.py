"""The self-contained HTML report. `static/` contains the front end."""
