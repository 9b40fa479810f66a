"""What the patches of a build do to pod settings: which objects they select, and what they drop."""
