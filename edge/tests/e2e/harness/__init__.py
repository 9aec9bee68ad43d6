"""Servers and clients for the black-box tests. Every server listens on loopback only."""
