"""Tells a failure as one story, in time order, as text or as a sequence diagram."""
