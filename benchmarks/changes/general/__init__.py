"""Eight protocols of no family, each with its own properties; see ``general_cases.yaml``."""
