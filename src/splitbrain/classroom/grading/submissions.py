"""Find the students in a folder or an LMS export, and the files that each submitted.

A zip that did not come from an LMS is a single submission. If it holds several solutions, or a
solution and another zip, the score stays blank and the note names the folder to pass after
unpacking. A single copy in a subfolder of the solution's own folder is taken for a backup.

Each student or group of an LMS export gets one grade, under the name ``NAME_ID``, so that namesakes
have separate feedback folders. The id is the ``ID`` column of Canvas's gradebook export, or the
participant number in Moodle's grading worksheet. Students who submitted nothing are not in the
export, so they get no grade.
"""

from __future__ import annotations

import re
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path, PurePosixPath

from splitbrain.classroom.grading.archives import File, list_archive, list_files, valid_text
from splitbrain.classroom.grading.assignment import SPEC_FILE, GradingError
from splitbrain.classroom.grading.lms import parse_export
from splitbrain.classroom.grading.source_file import is_hidden, read_source

_NOT_IN_FOLDER_NAMES = re.compile(r'[\x00-\x1f/\\:*?"<>|]')
_MAX_NAME_BYTES = 200


@dataclass(frozen=True)
class Submission:
    """The files of a student or group. ``id`` and ``late`` come from an LMS."""

    name: str
    files: tuple[File, ...]
    id: str = ""
    late: bool = False


def collect_submissions(path: Path, file_name: str, out: Path) -> list[Submission]:
    """List the submissions in a file, a folder, or an LMS export that may still be zipped."""
    if path.is_file():
        is_zip = path.suffix.lower() == ".zip"
        entries = _top_level(list_archive(path, PurePosixPath())) if is_zip else {}
        if not parse_export(entries):
            return [Submission(_plain_name(path.stem.lstrip(".")), tuple(list_files(path)))]
    else:
        entries = {one.name: list_files(one) for one in _entries(path, file_name, out)}
    submissions = list(_group_by_student(entries))
    names = _unique_names((one.name, one.id) for one in submissions)
    return [replace(one, name=name) for one, name in zip(submissions, names, strict=True)]


def find_submissions(path: Path, file_name: str, out: Path) -> dict[str, Path]:
    """Map names to the files or folders of submissions, without interpreting an LMS's names."""
    if path.is_file():
        return {path.stem.lstrip("."): path}
    entries = [one for one in _entries(path, file_name, out) if not is_hidden(one.name)]
    names = _unique_names((_plain_name(one.name), "") for one in entries)
    return dict(zip(names, entries, strict=True))


def read_submission(path: Path, file_name: str) -> bytes:
    """Return a submission's source, or raise GradingError with a reason for the student."""
    return read_source(list_files(path), file_name)[1]


def _entries(folder: Path, file_name: str, out: Path) -> list[Path]:
    if not folder.is_dir():
        raise GradingError(f"{folder} does not exist; expected a Python file, a folder or a zip")
    if (folder / file_name).is_file() and (folder / SPEC_FILE).is_file():  # a handout
        return [folder / file_name]
    entries = [
        one for one in sorted(folder.iterdir()) if not out.resolve().is_relative_to(one.resolve())
    ]
    exported = parse_export(one.name for one in entries)  # a student's name may start with a dot
    entries = [one for one in entries if one.name in exported or not is_hidden(one.name)]
    if not entries:
        raise GradingError(f"{folder} is empty; expected a Python file or a folder per student")
    return entries


def _top_level(files: list[File]) -> dict[str, list[File]]:
    """Group an archive's files by their first name, below a folder that wraps a repacked export."""
    entries: dict[str, list[File]] = {}
    for depth in (0, 1):
        entries = defaultdict(list)
        for file in files:
            if parts := file.path.parts[depth:]:
                entries[parts[0]].append(replace(file, path=PurePosixPath(*parts)))
        exported = parse_export(entries)
        entries = {n: one for n, one in entries.items() if n in exported or not is_hidden(n)}
        if exported or len(entries) != 1:
            break
    return entries


def _group_by_student(entries: Mapping[str, list[File]]) -> Iterator[Submission]:
    exported = parse_export(entries)
    students: dict[tuple[str, str], list[str]] = defaultdict(list)
    for name in entries:
        entry = exported.get(name)
        students[(entry.name, entry.id) if entry else ("", name)].append(name)
    for names in students.values():
        if (student := exported.get(names[0])) is None:
            name = _plain_name(names[0])
            yield Submission(_folder_name(name) if exported else name, tuple(entries[names[0]]))
            continue
        files = tuple(
            replace(file, name=exported[name].file) if len(file.path.parts) == 1 else file
            for name in names
            for file in entries[name]
        )
        late = any(exported[name].late for name in names)
        yield Submission(_folder_name(student.name), files, student.id[:20], late)


def _plain_name(entry: str) -> str:
    name = unicodedata.normalize("NFC", valid_text(entry))
    return re.sub(r"(?<=.)\.(py|zip)\Z", "", name)


def _folder_name(name: str) -> str:
    """Make a name from an export safe as the name of a feedback folder."""
    name = _NOT_IN_FOLDER_NAMES.sub("_", valid_text(name)).strip(". ")
    return name.encode()[:_MAX_NAME_BYTES].decode(errors="ignore") or "unnamed"


def _unique_names(students: Iterable[tuple[str, str]]) -> Iterator[str]:
    """Number the names whose feedback folders would collide, possibly only by case."""
    uses = Counter[str]()
    for stem, id in students:
        name, suffix = stem, id and f"_{id}"
        while uses[(name + suffix).casefold()]:
            uses[(stem + suffix).casefold()] += 1
            name = f"{stem} ({uses[(stem + suffix).casefold()]})"
        uses[(name + suffix).casefold()] += 1
        yield name
