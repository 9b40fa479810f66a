"""The rule engine: selects and runs rules, and turns violations into findings."""
