"""``splitbrain schema``."""

from __future__ import annotations

import json

import jsonschema
import pytest

from splitbrain.scenarios.loader import load
from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.slow


def test_the_schema_is_valid_and_accepts_a_bundled_scenario(splitbrain: Splitbrain) -> None:
    schema = json.loads(splitbrain("schema").stdout)
    jsonschema.Draft202012Validator.check_schema(schema)
    jsonschema.validate(load("rumor-push").raw, schema)
