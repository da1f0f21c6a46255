"""Programs that change files in their first second and show what is left at a later boot."""

import asyncio
import os
from pathlib import Path

import splitbrain as sb

ACTIONS = {}


def action(function):
    ACTIONS[function.__name__] = function
    return function


def sync(path):
    fd = os.open(path, os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)


@sb.observation
class Found:
    files: str


async def writer(node, act: str = ""):
    """Store ``f=old`` durably; act one second after the boot. Runs end before a second action."""
    directory = Path("/data/splitbrain-test")
    files = (f"{path.name}={path.read_text()}" for path in directory.rglob("*") if path.is_file())
    node.observe(Found(" ".join(sorted(files))))
    (directory / "d").mkdir(parents=True, exist_ok=True)
    os.chdir(directory)
    if not os.path.exists("f"):
        Path("f").write_text("old")
        os.sync()
    await asyncio.sleep(1)
    await ACTIONS[act]()


@action
async def append():
    with open("f", "a") as file:
        file.write("12")


@action
async def append_and_sync():
    await append()
    sync("f")


@action
async def append_with_o_sync():
    os.write(os.open("f", os.O_WRONLY | os.O_APPEND | os.O_SYNC), b"12")


@action
async def overwrite_sector():
    with open("f", "r+") as file:
        file.write("new")


@action
async def buffer_and_clean_up():
    try:
        with open("f", "a") as file:
            file.write("12")
            os.fsync(file)
            await asyncio.sleep(60)
    finally:
        os.remove("f")


@action
async def create():
    Path("g").write_text("N")
    sync("g")


@action
async def rename_unsynced_file():
    Path("g").write_text("N")
    os.replace("g", "f")
    sync(".")


@action
async def rename_in_unsynced_directory():
    await create()
    os.replace("g", "f")


@action
async def replace_atomically():
    await rename_in_unsynced_directory()
    sync(".")


@action
async def move_between_directories():
    await create()
    os.rename("g", "d/h")
    sync("d")


@action
async def rewrite_in_place():
    Path("f").write_text("N")
    sync("f")
