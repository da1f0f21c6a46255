"""The runner's steps for nodes that are programs, such as commands and asyncio code."""
