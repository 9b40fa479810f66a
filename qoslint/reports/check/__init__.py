"""Output formats of `qoslint check`. Each format module exports `render`."""
