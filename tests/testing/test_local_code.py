"""Names for code that cannot be imported."""

import pytest

from splitbrain.testing.local_code import with_named_code

pytestmark = pytest.mark.moderate


def test_lambda_is_named_after_its_line():
    checks = [{"always": {"that": lambda state: True}}]
    line = checks[0]["always"]["that"].__code__.co_firstlineno
    assert with_named_code(checks)[0]["always"]["that"].endswith(f":lambda_on_line_{line}")
