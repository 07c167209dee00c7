"""Runs the steps of CI, and skips those that have passed with the same inputs."""
