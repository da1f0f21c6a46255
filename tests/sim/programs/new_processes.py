"""Call a function in fresh Python processes."""

from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context


def in_new_processes(function, values, workers=1):
    with ProcessPoolExecutor(workers, get_context("spawn")) as pool:
        return list(pool.map(function, values))
