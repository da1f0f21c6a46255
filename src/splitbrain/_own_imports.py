"""Finds splitbrain's own modules, and lets them import each other lazily (PEP 810).

Suppose that ``splitbrain explain`` prints a stored failure. Its modules import those that could
run a scenario, and these import the simulator: 700 modules, of which it uses a tenth. So each of
our modules gets a ``__lazy_modules__``, and Python then performs an import when its name is first
used. Other packages, and users' code, are imported as usual. Python 3.14 ignores the attribute.

The finder also keeps pytest from rewriting our ``assert`` statements, as it does for a distribution
that has a plugin. That would compile hundreds of modules in each new environment.
"""

# Every import of splitbrain pays for this module, so it uses nothing that Python has not loaded.
import sys
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from types import ModuleType

TYPE_CHECKING = False  # type checkers recognize the name
if TYPE_CHECKING:
    from collections.abc import Sequence

_PREFIX = "splitbrain."
_COMMANDS = "splitbrain.cli."
_ALWAYS_EAGER = (
    "splitbrain.protocols",  # a handler must not import, and the decoder reads these modules' names
    "splitbrain.examples",
    "splitbrain._runtime",  # the watchdog acts in signal handlers
    "splitbrain.search.campaign.crash_report",  # and so do this module and the next
    "splitbrain.sim.cluster.interrupt_location",
    "splitbrain.grpc_demo",  # an import would stall a real node's threads
)


class _OwnModules:
    """The value of ``__lazy_modules__``, which may be any container."""

    def __contains__(self, name: str) -> bool:
        return name.startswith(_PREFIX)


class _LazyLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__lazy_modules__"] = _OwnModules()
        super().exec_module(module)


class OwnFinder:
    """An import hook that finds our modules as Python would. It must come before pytest's.

    Attributes:
        lazy_prefixes: The modules that import lazily, if they are loaded from now on.
    """

    lazy_prefixes: tuple[str, ...] = (_PREFIX,) if sys.version_info >= (3, 15) else ()

    @classmethod
    def find_spec(
        cls, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Locate a module of splitbrain, and leave all others to the later hooks."""
        if not name.startswith(_PREFIX):
            return None
        spec = PathFinder.find_spec(name, path, target)
        may_wait = name.startswith(cls.lazy_prefixes) and not name.startswith(_ALWAYS_EAGER)
        if may_wait and spec is not None and type(spec.loader) is SourceFileLoader:
            spec.loader = _LazyLoader(name, spec.loader.path)
        return spec


def import_eagerly(*, includes_commands: bool = False) -> None:
    """Perform the postponed imports, and postpone no more.

    Call this before forking, since each child would otherwise import the same modules, and before
    patching Python for a program, since a module that is loaded then would keep the patches.
    Neither a worker nor a run calls the command line, so by default its modules stay lazy.
    """
    still_lazy = () if includes_commands else (_COMMANDS,)
    if OwnFinder.lazy_prefixes in ((), still_lazy):
        return
    OwnFinder.lazy_prefixes = still_lazy
    for name, module in list(sys.modules.items()):
        is_concerned = name.startswith(_PREFIX) and not name.startswith(still_lazy)
        if is_concerned and "__lazy_modules__" in vars(module):
            for attribute in list(vars(module)):
                getattr(module, attribute)
