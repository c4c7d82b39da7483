"""Runs a test's code in a process of its own, where it may fork, receive signals and count threads."""

import subprocess
import sys
import textwrap

PRELUDE = """
import asyncio, gc, os, queue, signal, sys, threading, time, tidemark
def until(condition):
    while not condition():
        time.sleep(0.01)
"""


def program(address, source):
    source = f"{PRELUDE}address = {address!r}\n{textwrap.dedent(source)}"
    return subprocess.run([sys.executable, "-c", source], capture_output=True, text=True, timeout=50)


def output_of(address, source, code=0):
    ended = program(address, source)
    assert ended.returncode == code and "Traceback" not in ended.stderr, ended.stderr
    return ended.stdout.splitlines()
