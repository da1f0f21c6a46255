"""The parts of a check's name."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.scenarios.checks.check_names import CheckName


@pytest.mark.moderate
@given(st.text("ab-:.", min_size=1), st.none() | st.text("ab:[] "))
def test_a_name_is_read_as_it_was_written(check, subject):
    name = CheckName(check, subject)
    assert CheckName.parse(str(name)) == name


def test_only_the_path_of_a_predicate_loses_its_module():
    assert CheckName.parse("always[app.bank:solvent]").without_module() == "always[solvent]"
    assert CheckName.parse("strong-accuracy[phi]").without_module() == "strong-accuracy[phi]"
    assert CheckName.parse("app.bank:audit").without_module() == "app.bank:audit"
