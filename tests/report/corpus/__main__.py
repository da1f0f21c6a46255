"""Write the default reports of the corpus: ``python -m tests.report.corpus``."""

from tests.report.corpus import CASES, REPORTS, default_report, run_case

sections = [f"=== {name}\n{default_report(run_case(name))}\n" for name in CASES]
header = "Written by `python -m tests.report.corpus`. Do not edit.\n"
REPORTS.write_text("\n".join([header, *sections]), encoding="utf-8")
