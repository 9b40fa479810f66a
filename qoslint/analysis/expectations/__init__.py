"""Verification of user-declared expectations about pods."""
