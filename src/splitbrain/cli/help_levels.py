"""The two levels of help: ``--help`` for the common options, and ``--help --all`` for all."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import click

from splitbrain._runtime.text import pluralize
from splitbrain.cli.kind_arguments import join_kinds
from splitbrain.cli.usage_hints import explain_extra_arguments, explain_scenario_key

_FULL_HELP = "splitbrain.full_help"
_MAX_SHORT_EXAMPLES = 4


def read_help_request(ctx: click.Context, args: list[str]) -> list[str]:
    """Rewrite ``help COMMAND`` to ``COMMAND --help``, and take ``--all`` out of a request for help.

    This is done once for the whole command line, so every command accepts ``--help --all``, and
    none needs an option for it that completion would offer.
    """
    if args[:1] == ["help"] and not ctx.resilient_parsing:
        args = [*args[1:], "--help"]
    end = args.index("--") if "--" in args else len(args)
    ours, passed_on = args[:end], args[end:]
    if "--all" in ours and any(name in ours for name in ctx.help_option_names):
        ctx.meta[_FULL_HELP] = True
        return [*(word for word in ours if word != "--all"), *passed_on]
    return args


def wants_full_help(ctx: click.Context) -> bool:
    """Return whether the user typed ``--help --all``."""
    return bool(ctx.meta.get(_FULL_HELP))


def examples(*lines: str) -> str:
    """Format example command lines as a help epilog."""
    return "\b\nExamples:\n" + "\n".join(f"  {line}" for line in lines)


class TwoLevelCommand(click.Command):
    """A command whose ``--help`` may leave options and examples to ``--help --all``.

    Args:
        example_lines: Example command lines. The short help shows the first few that use only
            common options.
        common_options: The options that most people need, such as ``--seed``. Any other option,
            including one that is added later, appears under ``--help --all``. With None, the
            command has only one level of help.
    """

    def __init__(
        self,
        *args: Any,
        example_lines: Sequence[str],
        common_options: Sequence[str] | None = None,
        **settings: Any,
    ) -> None:
        settings["epilog"] = examples(*example_lines)
        super().__init__(*args, **settings)
        self.example_lines, self.common_options = example_lines, common_options

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if ctx.allow_extra_args or ctx.resilient_parsing or not self._changes_scenario():
            return super().parse_args(ctx, args)
        ctx.allow_extra_args = True  # so that click returns them
        try:
            extra = super().parse_args(ctx, [*args])
        except click.NoSuchOption as error:
            raise explain_scenario_key(error, args) from None
        if extra and not join_kinds(ctx, extra):
            raise explain_extra_arguments(ctx, extra)
        ctx.args = []
        return ctx.args

    def _changes_scenario(self) -> bool:
        """Return whether the command takes a scenario, and ``--set`` to change it."""
        has_argument = any(isinstance(one, click.Argument) for one in self.params)
        return has_argument and any(one.name == "changes" for one in self.params)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        if not (omitted := self._omitted_options(ctx)):
            super().format_options(ctx, formatter)
            return
        records = (one.get_help_record(ctx) for one in self._options() if one not in omitted)
        with formatter.section("Options"):
            formatter.write_dl([record for record in records if record is not None])

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        if not (omitted := self._omitted_options(ctx)):
            super().format_epilog(ctx, formatter)
            return
        flags = {flag for one in omitted for flag in (*one.opts, *one.secondary_opts)}
        plain = [line for line in self.example_lines if flags.isdisjoint(line.split())]
        with formatter.section("Examples"):
            formatter.write_text("\b\n" + "\n".join(plain[:_MAX_SHORT_EXAMPLES]))
        formatter.write_paragraph()
        formatter.write_text(f"--help --all shows {pluralize(len(omitted), 'more option')}.")

    def _options(self) -> list[click.Option]:
        return [one for one in self.params if isinstance(one, click.Option) and not one.hidden]

    def _omitted_options(self, ctx: click.Context) -> list[click.Option]:
        if self.common_options is None or wants_full_help(ctx):
            return []
        return [one for one in self._options() if set(one.opts).isdisjoint(self.common_options)]
