"""Teaching: lessons, the live classroom server and the browser lab.

Stable: the names of lessons, the HTTP requests, and the names that the manual documents.
Everything else is internal.
"""
