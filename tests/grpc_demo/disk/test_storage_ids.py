"""Data loss detection by storage id and record count."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.grpc_demo.disk.segments import CorruptStore
from splitbrain.grpc_demo.disk.storage_ids import KnownStorages, own_id, storage_id

pytestmark = pytest.mark.moderate


def test_a_folder_keeps_its_id(tmp_path: Path) -> None:
    assert storage_id(tmp_path) == storage_id(tmp_path / "none") == ""
    first = own_id(tmp_path)
    assert own_id(tmp_path) == storage_id(tmp_path) == first != ""


def test_changed_storage_id_or_fewer_records_is_data_loss(tmp_path: Path) -> None:
    known = KnownStorages(tmp_path)
    assert known.register("n2", "aa", 5) is None
    known.update_records("n2", 9)
    assert "data directory was replaced" in (known.register("n2", "bb", 20) or "")
    assert "shrank from 9 records to 8" in (known.register("n2", "aa", 8) or "")
    assert known.register("n2", "aa", 9) is None


def test_new_peer_is_persisted_on_first_contact(tmp_path: Path) -> None:
    KnownStorages(tmp_path).register("n2", "aa", 5)  # then the power fails
    assert "data directory was replaced" in (KnownStorages(tmp_path).register("n2", "bb", 0) or "")


def test_save_persists_peer_record_counts(tmp_path: Path) -> None:
    known = KnownStorages(tmp_path)
    known.register("n2", "aa", 5)
    known.update_records("n2", 9)
    known.save()
    assert "9 records" in (KnownStorages(tmp_path).register("n2", "aa", 7) or "")


def test_damaged_known_file_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "KNOWN").write_text("{")
    with pytest.raises(CorruptStore, match="KNOWN is damaged"):
        KnownStorages(tmp_path)
