"""A gRPC server whose calls the test answers message by message, so that it controls every race."""

import asyncio
import queue
import threading
from concurrent.futures import ThreadPoolExecutor

import grpc

from tidemark._runtime import runtime
from tidemark.v1 import admin_pb2, queues_pb2, records_pb2

MODULES = {"AdminService": admin_pb2, "QueueService": queues_pb2, "RecordService": records_pb2}


def logged(caplog):
    """Returns the log with all lines that the library's loop has made so far."""
    runtime.process.log_relay.written.result()
    return caplog.text


class Call:
    def __init__(self, peer, method, response, metadata):
        self.peer, self.method, self.metadata = peer, method, metadata
        self.requests, self.actions = queue.Queue(), queue.Queue()
        self.heartbeat, self.ended = threading.Event(), threading.Event()
        self._response = response

    def take(self):
        """Returns the next request other than a heartbeat, or None when the client has closed its side."""
        return self.requests.get()

    def send(self, **fields):
        self.actions.put(self._response(**fields))

    def reply(self, **fields):
        self.send(**fields)
        self.end()

    def end(self):
        self.actions.put(None)

    def fail(self, status="UNAVAILABLE", text="BROKER_NOT_AVAILABLE: it is stopping", trailers=()):
        self.actions.put((grpc.StatusCode[status], text, trailers))


class ScriptedBroker(grpc.GenericRpcHandler):
    """Only ListTopics is answered automatically: every topic exists."""

    def __init__(self, credentials=None):
        self.calls = queue.Queue()
        self._server = grpc.server(ThreadPoolExecutor(32), [self])
        if credentials:
            port = self._server.add_secure_port("127.0.0.1:0", credentials)
        else:
            port = self._server.add_insecure_port("127.0.0.1:0")
        self.address = f"127.0.0.1:{port}"
        self._server.start()

    def accept(self, method):
        call = self.calls.get()
        assert call.method == method
        return call

    def stop(self):
        self._server.stop(0).wait()

    def service(self, details):
        service, method = details.method.rpartition(".")[2].split("/")
        if service not in MODULES:
            return None
        request, response = (getattr(MODULES[service], method + end) for end in ("Request", "Response"))

        def serve(requests, context):
            if method == "ListTopics":
                yield response(topics=[{"topic": next(requests).prefix}])
                return
            call = Call(context.peer(), method, response, dict(context.invocation_metadata()))
            if not context.add_callback(lambda: (call.end(), call.ended.set())):
                return
            threading.Thread(target=_read, args=(requests, call), daemon=True).start()
            self.calls.put(call)
            for action in iter(call.actions.get, None):
                if isinstance(action, tuple):
                    context.set_trailing_metadata(action[2])
                    context.abort(*action[:2])
                yield action

        return grpc.stream_stream_rpc_method_handler(serve, request.FromString, response.SerializeToString)


def _read(requests, call):
    try:
        for request in requests:
            if hasattr(request, "heartbeat") and request.HasField("heartbeat"):
                call.heartbeat.set()
            else:
                call.requests.put(request)
        call.requests.put(None)
    except grpc.RpcError as error:
        call.requests.put(error)


class Gate:
    """A handler that reports each argument, and then returns or raises what the test tells it to."""

    def __init__(self):
        self.entered, self._outcomes = queue.Queue(), queue.Queue()

    def __call__(self, argument):
        self.entered.put(argument)
        outcome = self._outcomes.get()
        if isinstance(outcome, BaseException):
            raise outcome
        return outcome

    def open(self, outcome=None):
        self._outcomes.put(outcome)


class Hanging(Gate):
    """An async handler that waits until it is cancelled, and then passes the gate as its cleanup."""

    def __init__(self):
        super().__init__()
        self.begun = queue.Queue()

    async def handle(self, argument):
        self.begun.put(argument)
        try:
            await asyncio.Future()
        except asyncio.CancelledError:
            await asyncio.wrap_future(runtime.in_thread(lambda: self(argument)))
