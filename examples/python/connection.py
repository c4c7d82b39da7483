"""What all examples share: the channel, retries, and streams with heartbeats."""

import base64
import logging
import os
import queue
import random
import threading
import time
from pathlib import Path

import grpc
from tidemark.v1.records_pb2_grpc import RecordServiceStub

HEARTBEAT_SECONDS = 1
LIVENESS = {"heartbeat_interval_ms": HEARTBEAT_SECONDS * 1000, "client_timeout_ms": 10_000}
RETRIABLE = {"UNAVAILABLE", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED"}
RETRIABLE |= {"INTERNAL", "CANCELLED", "UNKNOWN", "UNIMPLEMENTED"}  # Proxies report outages with these.


def connect():
    return RecordServiceStub(open_channel())


def open_channel():
    address = os.getenv("BROKER_ADDRESS", "127.0.0.1:9290")
    ca_file, user = os.getenv("BROKER_CA_FILE"), os.getenv("BROKER_USER")
    options = [
        ("grpc.service_config", (Path(__file__).parent / "proto/tidemark/v1/service-config.json").read_text()),
        ("grpc.max_reconnect_backoff_ms", 1000),  # The default is two minutes.
        ("grpc.keepalive_time_ms", 10_000),  # Pings replace a dead connection, which new calls would reuse.
        ("grpc.keepalive_timeout_ms", 5000),
        ("grpc.use_local_subchannel_pool", 1),  # A new channel gets new connections.
    ]
    if not ca_file and not user:
        return grpc.insecure_channel(address, options)
    credentials = grpc.ssl_channel_credentials(Path(ca_file).read_bytes() if ca_file else None)
    if user:
        basic = "Basic " + base64.b64encode(f"{user}:{os.environ['BROKER_PASSWORD']}".encode()).decode()
        login = grpc.metadata_call_credentials(lambda _, done: done([("authorization", basic)], None))
        credentials = grpc.composite_channel_credentials(credentials, login)
    return grpc.secure_channel(address, credentials, options)


class TryAgain(Exception):
    """A failure without a gRPC status, after which another attempt may succeed."""


def retry(attempt, give_up=lambda: False):
    """Calls `attempt` until it returns, its error is final, or `give_up` is true."""
    delay = 0.1
    while True:
        began = time.monotonic()
        try:
            return attempt()
        except (grpc.RpcError, TryAgain) as error:
            has_status = isinstance(error, grpc.RpcError)
            if give_up() or (has_status and error.code().name not in RETRIABLE):
                raise
            logging.warning("trying again: %s", error.details() if has_status else error)
        delay = 0.1 if time.monotonic() - began > 5 else min(2 * delay, 1)
        time.sleep(random.uniform(delay / 2, delay))


class Stream:
    """One call with streams in both directions. Leaving the `with` block cancels it."""

    def __init__(self, method, first):
        # Each call needs its own queue: the thread of a failed call takes one more request and drops it.
        self._requests = queue.SimpleQueue()
        self._responses = queue.SimpleQueue()  # The windows of consumers and producers limit its size.
        self._closed = False
        self._call = method(self._with_heartbeats(first))
        threading.Thread(target=self._read, daemon=True).start()

    def _with_heartbeats(self, request):
        heartbeat = type(request)(heartbeat={})
        while request is not None:
            yield request
            try:
                request = self._requests.get(timeout=HEARTBEAT_SECONDS)
            except queue.Empty:
                request = heartbeat

    def _read(self):
        try:
            for response in self._call:
                if not response.HasField("heartbeat") or self._responses.empty():
                    self._responses.put(response)
            self._responses.put(None if self._closed else TryAgain("the stream has ended early"))
        except grpc.RpcError as error:
            self._responses.put(error)

    def send(self, request):
        self._requests.put(request)

    def receive(self):
        """Returns the next response. The watchdog runs only here, so slow processing does not trigger it."""
        try:
            response = self._responses.get(timeout=3 * HEARTBEAT_SECONDS)
        except queue.Empty:
            raise TryAgain("the heartbeats have stopped") from None
        if isinstance(response, Exception):
            raise response
        return response

    def receive_all(self):
        """Waits for one response and adds those that have arrived."""
        return [self.receive()] + [self.receive() for _ in range(self._responses.qsize())]

    def finish(self):
        """Closes the sending side, and waits until the broker has handled all requests."""
        self._closed = True
        self.send(None)
        while self.receive() is not None:
            pass

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._call.cancel()
        self.send(None)
