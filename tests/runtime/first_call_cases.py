"""Cases for `watch_first_call` that depend on the interpreter, as a script for any Python."""

import traceback
from contextlib import ExitStack

from splitbrain._runtime.first_call import can_watch, real_code, watch_first_call


class Base:
    def greet(self, name):
        return f"hello, {name}"


def make_class(suffix):
    class Derived(Base):
        def greet(self, name="you", *, times=1):  # two cells: `__class__` and `suffix`
            return super().greet(name) * times + suffix

        @property
        def size(self):
            return 3

        @staticmethod
        def zero():
            return 0

        def fail(self):
            raise KeyError("missing")

        def unused(self):
            return "never"

    return Derived


def calls_keep_their_results():
    cls = make_class("!")
    instance = cls()
    for _ in range(100):  # lets the interpreter specialize the call
        instance.greet()
    functions = [cls.greet, cls.size.fget, cls.zero, cls.unused]
    codes = [function.__code__ for function in functions]
    for _ in range(100):
        called = set()
        with ExitStack() as hooks:
            for function in functions:
                hooks.enter_context(watch_first_call(function, called))
            assert [real_code(function) for function in functions] == codes
            assert instance.greet(times=2) == "hello, youhello, you!"
            assert (instance.size, instance.zero()) == (3, 0)
            assert cls.greet.__code__ is codes[0]  # later calls cost nothing
        assert called == set(functions[:3])
        assert [function.__code__ for function in functions] == codes


def a_traceback_has_no_frame_of_the_hook():
    cls = make_class("")

    def frames_of(*arguments):
        try:
            cls().fail(*arguments)
        except (KeyError, TypeError) as error:
            return str(error), [frame.name for frame in traceback.extract_tb(error.__traceback__)]

    for arguments in ((), ("one too many",)):
        with watch_first_call(cls.fail, set()):
            assert frames_of(*arguments) == frames_of(*arguments)


def overlapping_watches_see_only_their_own_calls():
    zero = make_class("").zero
    code = zero.__code__
    outer, idle, inner, late = set(), set(), set(), set()
    with watch_first_call(zero, outer):
        with watch_first_call(zero, idle):
            pass
        with watch_first_call(zero, inner):
            zero()
        with watch_first_call(zero, late):
            pass
    assert (outer, idle, inner, late) == ({zero}, set(), {zero}, set())
    assert zero.__code__ is code


def code_that_was_reloaded_is_kept():
    cls = make_class("")
    with watch_first_call(cls.zero, set()):
        pass
    cls.zero.__code__ = (lambda: 1).__code__  # as IPython's autoreload does
    with watch_first_call(cls.zero, set()):
        assert cls.zero() == 1


calls_keep_their_results()
a_traceback_has_no_frame_of_the_hook()
overlapping_watches_see_only_their_own_calls()
code_that_was_reloaded_is_kept()
assert not can_watch(lambda: (yield))
