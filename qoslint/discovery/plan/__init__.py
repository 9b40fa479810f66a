"""Reading a repository, and storing what was read as the plan. Guesses are made in `inference`.

These terms are used only here and in `source.files.recorder`:

- A *row* is one stored step of discovery, with the reads that the step made.
- An *outline* is a target or a GitOps object with a digest in place of its data.
- A *round* resolves the GitOps objects that are known so far, and renders their targets.
"""
