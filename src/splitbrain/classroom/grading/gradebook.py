"""Score submissions, and store each grade so that an interrupted grading resumes."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import suppress
from functools import cache, partial
from hashlib import sha256
from pathlib import Path
from threading import Event

import msgspec
from msgspec.structs import replace

from splitbrain.classroom.grading.archives import list_files
from splitbrain.classroom.grading.assignment import Assignment, GradingError, Spec, write_files
from splitbrain.classroom.grading.autograder import package_files
from splitbrain.classroom.grading.results import Grade, Outcome, StageGrade
from splitbrain.classroom.grading.source_file import GRADES_MARKER, read_source
from splitbrain.classroom.grading.submissions import Submission
from splitbrain.classroom.grading.supervisor import run_submission

_CACHE = ".grade.json"


def feedback_folder(out: Path, name: str) -> Path:
    """Return the folder with a submission's report and counterexamples."""
    return out / "feedback" / name


def grade_all(
    assignment: Assignment,
    submissions: Sequence[Submission] | Mapping[str, Path],
    out: Path,
    *,
    workers: int = 1,
    fresh: bool = False,
    time_s: float | None = None,
    progress: Callable[[int, Grade, bool], None] = lambda done, grade, cached: None,
) -> list[Grade]:
    """Grade submissions. Unless ``fresh``, reuse the grades in ``out`` whose inputs are equal.

    Raises TimeoutError after ``time_s`` seconds; finished grades are kept.
    """
    if out.exists() and any(out.iterdir()) and not (out / GRADES_MARKER).exists():
        raise GradingError(f"{out} has files that grading could overwrite; choose another --out")
    write_files(out, {GRADES_MARKER: b""})
    if isinstance(submissions, Mapping):
        submissions = [Submission(name, tuple(list_files(p))) for name, p in submissions.items()]
    stop, pool = Event(), ThreadPoolExecutor(workers)
    try:
        grade = partial(_grade, assignment, out, fresh, stop, is_only=len(submissions) == 1)
        futures = [pool.submit(grade, one) for one in submissions]
        for done, future in enumerate(as_completed(futures, time_s), 1):
            progress(done, *future.result())
        return [future.result()[0] for future in futures]
    finally:
        stop.set()
        pool.shutdown(cancel_futures=True)


def _grade(
    assignment: Assignment,
    out: Path,
    fresh: bool,
    stop: Event,
    submission: Submission,
    *,
    is_only: bool,
) -> tuple[Grade, bool]:
    spec = assignment.spec
    total = sum(stage.points for stage in spec.stages)
    grade = Grade(submission.name, None, total, [], submission.id, submission.late)
    folder = feedback_folder(out, grade.label)
    try:
        file, source = read_source(
            submission.files,
            spec.file_name,
            spec.class_name,
            may_be_class=is_only and not submission.id,
        )
    except (GradingError, OSError) as error:
        # No code was evaluated, so the score is blank: the teacher decides whether it is a zero.
        outcome = Outcome("error" if isinstance(error, OSError) else "rejected", "file", str(error))
        stages = [StageGrade(s.name, None, s.points, s.visibility, outcome) for s in spec.stages]
        return replace(grade, stages=stages), False
    grade = replace(grade, file=str(file.path))
    key = _digest((spec, assignment.files, source, _grader_digest()))
    with suppress(OSError, msgspec.DecodeError):
        stored, old = msgspec.json.decode((folder / _CACHE).read_bytes(), type=tuple[str, Grade])
        if stored == key and old.score is not None and not fresh:
            return replace(grade, score=old.score, stages=old.stages), True
    outcomes = run_submission(assignment, source, stop)
    grade, files = _score(spec, grade, outcomes), assignment.code(source)
    for name, outcome in outcomes.items():
        (folder / f"{name}.yaml").unlink(missing_ok=True)
        if outcome.scenario:
            files[f"{name}.yaml"] = outcome.scenario.encode()
    write_files(folder, files | {_CACHE: msgspec.json.encode((key, grade))})
    return grade, False


def _score(spec: Spec, grade: Grade, outcomes: Mapping[str, Outcome]) -> Grade:
    stages = []
    for stage in spec.stages:
        outcome = outcomes[stage.name]
        score = {"passed": stage.points, "error": None}.get(outcome.status, 0)
        stages.append(StageGrade(stage.name, score, stage.points, stage.visibility, outcome))
    scores = [stage.score for stage in stages if stage.score is not None]
    return replace(grade, score=sum(scores) if len(scores) == len(stages) else None, stages=stages)


def _digest(value: object) -> str:
    return sha256(msgspec.json.encode(value)).hexdigest()


@cache
def _grader_digest() -> str:
    return _digest([path.read_bytes() for path in package_files().values() if path.suffix == ".py"])
