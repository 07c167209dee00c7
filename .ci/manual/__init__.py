"""Builds the manual as a book, copies it into packages, and checks the links of both."""
