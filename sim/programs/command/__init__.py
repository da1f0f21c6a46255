"""What all command lines share: scenario keys, placeholders, patterns and the restart policy.

``python.scripts`` runs a Python command, and ``linux`` runs any other executable.
"""
