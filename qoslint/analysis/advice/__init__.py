"""The edits that reports advise, and the trials that show whether they do harm."""
