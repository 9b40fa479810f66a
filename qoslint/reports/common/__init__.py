"""The console, and the text helpers that all reports share."""
