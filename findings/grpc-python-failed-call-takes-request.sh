#!/usr/bin/env bash
# grpcio 1.76.0 for Python: a streaming call that has already failed takes one more request from its iterator, and drops it.
#
# A thread of the call waits in `next(request_iterator)`, which the end of the call cannot interrupt. If a program reconnects and gives
# the new call the same queue, both threads wait for it, and the old one gets the next request. No error reports the loss.
#
# Needs Python 3 with pip.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m pip install --quiet --target "$folder" grpcio==1.76.0

cat >calls.py <<'PY'
import queue, threading
from concurrent.futures import ThreadPoolExecutor
import grpc

requests, waiting, taken = queue.Queue(), threading.Event(), threading.Event()

def from_queue():
    waiting.set()
    for request in iter(requests.get, None):
        taken.set()
        yield request

def fail(_, context):
    waiting.wait()
    context.abort(grpc.StatusCode.UNAVAILABLE, "restarting")

handler = grpc.stream_stream_rpc_method_handler
methods = {"Fail": handler(fail), "Echo": handler(lambda received, _: received)}
server = grpc.server(ThreadPoolExecutor(2), [grpc.method_handlers_generic_handler("a.A", methods)])
channel = grpc.insecure_channel(f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}")
server.start()

print(channel.stream_stream("/a.A/Fail")(from_queue()).code().name)
for request in (b"first", b"second", None):
    requests.put(request)
taken.wait(10)
print(list(channel.stream_stream("/a.A/Echo")(from_queue())))
server.stop(0).wait()
PY
output=$(python3 calls.py)
echo "$output"
[ "$output" = $'UNAVAILABLE\n[b\'second\']' ]
