"""The basic records and utilities that every package uses, such as spans, errors and schemas."""
