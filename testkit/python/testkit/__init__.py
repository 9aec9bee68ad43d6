"""Servers and polling for the Python tests and benchmarks.

Put `testkit/python` on the module path to import it. It needs only the standard library.
"""
