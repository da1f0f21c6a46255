"""Threads that poll memory while they read a clock."""

import subprocess

import pytest

pytestmark = pytest.mark.slow


SOURCE = r"""
    #include <pthread.h>
    #include <stdio.h>
    #include <sys/time.h>
    #include <time.h>
    #include <unistd.h>
    #include <x86intrin.h>
    volatile int flag;
    long monotonic() {
        struct timespec t;
        clock_gettime(CLOCK_MONOTONIC, &t);
        return t.tv_sec * 1000000000 + t.tv_nsec;
    }
    long of_day() {
        struct timeval t;
        gettimeofday(&t, 0);
        return t.tv_sec * 1000000 + t.tv_usec;
    }
    long seconds() { return time(0); }
    long counter() { return __rdtsc(); }
    void *set_flag(void *unused) { usleep(2000); flag = 1; }
    int main() {
        long (*clocks[])() = {monotonic, of_day, seconds, counter};
        for (int i = 0; i < 4; i++) {
            long rounds = 0, backwards = 0, last = 0, began = monotonic();
            pthread_t other;
            flag = 0;
            pthread_create(&other, 0, set_flag, 0);
            for (; !flag; rounds++) {
                long now = clocks[i]();
                backwards += now < last;
                last = now;
            }
            pthread_join(other, 0);
            dprintf(1, "clock %d: backwards %ld, waited %d; %ld rounds\n",
                    i, backwards, monotonic() - began >= 2000000, rounds);
        }
    }
"""


def test_loop_ends_as_on_linux_and_after_the_same_rounds_in_every_run(traced):
    command = traced.compile(SOURCE)
    real = subprocess.check_output([command], cwd=traced.folder, text=True).splitlines()
    first, second = (traced.output(traced.run(command)) for _ in range(2))
    assert first == second
    assert len(real) == 4
    assert [line.split(";")[0] for line in first] == [line.split(";")[0] for line in real]
