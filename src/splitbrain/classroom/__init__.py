"""Teaching: lessons, the live classroom server and the browser lab.

Stable: the names of lessons, the HTTP requests, `Session`, and the names that examples/lessons
uses. Everything else is internal.
"""
