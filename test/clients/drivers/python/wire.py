"""Reads and prints the lines that driver-protocol.ts describes."""

import base64
import json
import math
import sys
import threading

import tidemark

IS_BLOCKING = sys.argv[1] == "blocking"
settings = json.loads(sys.argv[2])
output_lock = threading.Lock()


def tagged(value):
    match value:
        case dict():
            return {key: tagged(each) for key, each in value.items()}
        case list():
            return [tagged(each) for each in value]
        case bytes():
            return {"$bytes": base64.b64encode(value).decode()}
        case int() if abs(value) >= 2**53:
            return {"$integer": str(value)}
    return value


def untagged(value):
    match value:
        case {"$bytes": text}:
            return base64.b64decode(text)
        case {"$integer": text}:
            return int(text)
        case {"$nan": _}:
            return math.nan
        case {"$tombstone": _}:
            return tidemark.TOMBSTONE
    return value


def emit(**message):
    with output_lock:
        print(json.dumps(tagged(message)), flush=True)


def commands():
    return (json.loads(line, object_hook=untagged) for line in sys.stdin)


def describe(error):
    kind = type(error).__name__.removesuffix("Error")
    return {"kind": kind, "name": getattr(error, "name", ""), "message": str(error)}
