"""An example qoslint plugin."""
