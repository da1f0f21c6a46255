"""The files of a machine, and which changes to them survive a kill or a power loss."""
