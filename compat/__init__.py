"""Checks that programs and data of earlier releases keep working. See README.md."""
