"""The checked-in gRPC code matches the output of the pinned generator."""

from __future__ import annotations

import pytest

from splitbrain.grpc_demo.generate import PROTOS, ROOT
from tests.grpc_demo.protoc import protoc_folder

pytestmark = pytest.mark.slow


def test_the_checked_in_code_is_current(tmp_path_factory: pytest.TempPathFactory) -> None:
    generated = protoc_folder(tmp_path_factory) / "files"
    files = {path.name: path.read_bytes() for path in generated.iterdir()}
    assert len(files) == 4 * len(list((ROOT / PROTOS).glob("*.proto"))) > 0
    for name, data in files.items():
        assert (ROOT / PROTOS / name).read_bytes() == data, (
            f"run python -m splitbrain.grpc_demo.generate: {name}"
        )
