"""Compares the public API of the workspace with its releases, using rustdoc JSON."""
