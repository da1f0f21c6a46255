"""Gives a finished run its verdict: evaluates its checks, and settles their doubts by experiment.

README.md, beside this file, follows one run through the package.
"""

from splitbrain.scenarios.verdict.conclusion import Conclusion
from splitbrain.scenarios.verdict.table import conclude, name_stranded

__all__ = ["Conclusion", "conclude", "name_stranded"]
