"""Build ``classes.json``.

It covers every class that ``splitbrain.protocols`` defines:

* ``values``: the signature and the wire and disk number of each value class and enum.
* ``processes``: the parameters and fields of each process class.
* ``codecs``: the numbers that each process can decode, in addition to those in ``common``.
"""

from __future__ import annotations

import pkgutil
from annotationlib import Format
from collections.abc import Iterator
from enum import Enum
from importlib import import_module

from splitbrain import protocols
from splitbrain.grpc_demo.codec import Codec
from splitbrain.protocols.canonical import is_value_class
from tests.compat.tools.introspection import Json, process_spec


def protocol_classes() -> Iterator[tuple[str, type]]:
    for module in pkgutil.walk_packages(protocols.__path__, "splitbrain.protocols."):
        for name, cls in vars(import_module(module.name)).items():
            if isinstance(cls, type) and (cls.__module__, cls.__name__) == (module.name, name):
                yield f"{module.name}:{name}", cls


def record_classes() -> Json:
    values, processes = {}, {}
    codecs: dict[frozenset[int], list[str]] = {}
    former_numbers: set[int] = set()
    # A codec finds this enum in the annotations of `__annotate__`, but no process sends it.
    unsent = Codec([Format]).names.keys()
    for path, cls in protocol_classes():
        if spec := process_spec(cls):
            groups = ("params", "durable", "volatile", "inner")
            processes[path] = {group: " ".join(getattr(spec, group)) for group in groups}
            numbers = frozenset(Codec.for_process(cls).names.keys() - unsent)
            codecs.setdefault(numbers, []).append(path)
        elif is_value_class(cls) or (issubclass(cls, Enum) and len(cls)):
            # A class with appended fields also decodes the layout that an earlier release recorded.
            values[path], *former = Codec([cls]).names.items()
            former_numbers.update(number for number, _ in former)
    common = frozenset.intersection(*codecs)
    assert frozenset.union(*codecs) - former_numbers <= {number for number, _ in values.values()}
    return {
        "values": values,
        "processes": processes,
        "common": {"classes": sorted(common - former_numbers)},
        "codecs": [
            {"processes": paths, "classes": sorted(numbers - common - former_numbers)}
            for numbers, paths in codecs.items()
        ],
    }
