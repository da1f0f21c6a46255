"""A search resumes from its own cache file, and never appends to another file."""

import pytest

from splitbrain.search.root_cause.outcome_cache import check_outcome_cache
from splitbrain.search.shrinking.candidates import check_candidate_cache
from splitbrain.sim.validation import FieldError

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize("check", [check_candidate_cache, check_outcome_cache])
@pytest.mark.parametrize("text", ["notes\n\nmore notes\n", '{\n  "mine": 1\n}\n'])
def test_foreign_file_with_a_line_like_a_torn_row_is_refused(tmp_path, check, text):
    file = tmp_path / "cache.jsonl"
    file.write_text(text)
    with pytest.raises(FieldError, match="the cache of an earlier"):
        check(file)
