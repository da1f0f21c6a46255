"""Patches that redirect the standard library and other libraries to the running host.

`guards` refuses what is not simulated. ``python.environment`` applies the patches, and
``python.extensions`` lists those that wait until their library is imported.
"""
