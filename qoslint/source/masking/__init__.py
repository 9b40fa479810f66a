"""What a report must not show: the data of Secrets, and values that may be passwords.

`secret_lines` and `values` decide which text of an input is private. `messages` hides that text in
the message of a failure, and `excerpts` in the source lines and diffs that a report quotes.
`comments` removes the comments from an excerpt. `fields` and `labels` hide a setting that has
slipped into a field that reports show. `source/files/urls.py` decides about URLs.
"""
