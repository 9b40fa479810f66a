"""Text and Markdown output of the commands other than `check` and `explain`."""
