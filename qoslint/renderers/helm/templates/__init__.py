"""The analysis of Helm templates without rendering them: a parser and an interpreter."""
