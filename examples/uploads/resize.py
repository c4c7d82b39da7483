"""A worker for the queue `resizes`. It can run next to those of uploads.ts."""
import itertools, json, os, queue, sys, threading, time, traceback
import grpc
from tidemark.v1.queues_pb2 import ProcessJobsRequest
from tidemark.v1.queues_pb2_grpc import QueueServiceStub

FINAL = {"ABORTED", "FAILED_PRECONDITION", "INVALID_ARGUMENT", "NOT_FOUND", "PERMISSION_DENIED", "UNAUTHENTICATED"}
LIVENESS = {"heartbeat_interval_ms": 1000, "client_timeout_ms": 15000}

lock = threading.Lock()  # guards the next two variables
unconfirmed = {}  # maps a delivery ID to its result, or to None while the job runs
requests = queue.SimpleQueue()  # belongs to the current call


def resize(file, width, on_progress):
    """Stands in for an image library. Returns the name of the new file."""
    for percent in (25, 50, 75, 100):
        time.sleep(0.05)
        on_progress(percent)
    return f"{width}/{file}"


def run(job):
    def on_progress(percent):
        report = {"delivery_id": job.delivery_id, "progress": json.dumps(percent).encode()}
        with lock:
            requests.put({"update": {"reports": [report]}})

    print("resizing", job.id, flush=True)
    try:
        value = resize(**json.loads(job.data), on_progress=on_progress)
        outcome = {"completed": {"value": json.dumps(value).encode()}}
    except Exception as error:
        outcome = {"failed": {"error": str(error), "stack": traceback.format_exc()}}
    with lock:
        unconfirmed[job.delivery_id] = result = {"delivery_id": job.delivery_id, **outcome}
        requests.put({"update": {"results": [result]}})


def keep_alive(call, requests):
    while call.is_active() and time.monotonic() - heard_at < 3:
        requests.put({"heartbeat": {}})
        time.sleep(0.5)
    call.cancel()  # the broker is silent, or the call has ended
    requests.put(None)  # ends the thread that sends the requests


token = None
for number, broker in enumerate(itertools.cycle(os.environ.get("TIDEMARK_BROKERS", "127.0.0.1:9290").split(","))):
    with lock:
        # Each call needs its own queue, because a failed call takes and drops the next request.
        requests = queue.SimpleQueue()
        resume = token and {"resume_token": token, "stream_number": number, "delivery_ids": list(unconfirmed)}
        requests.put({"start": {"queue": "resizes", "slots": 1, "liveness": LIVENESS, "resume": resume}})
        for result in filter(None, unconfirmed.values()):
            requests.put({"update": {"results": [result]}})
    with grpc.insecure_channel(broker) as channel:
        call = QueueServiceStub(channel).ProcessJobs(ProcessJobsRequest(**each) for each in iter(requests.get, None))
        heard_at = time.monotonic()
        threading.Thread(target=keep_alive, args=(call, requests), daemon=True).start()
        try:
            for response in call:
                heard_at, kind = time.monotonic(), response.WhichOneof("kind")
                with lock:
                    if kind == "started":
                        token = response.started.resume_token
                    elif kind == "job":
                        unconfirmed[response.job.delivery_id] = None
                        threading.Thread(target=run, args=(response.job,), daemon=True).start()
                    elif kind == "confirmed":
                        for confirmed in response.confirmed.results:
                            del unconfirmed[confirmed.delivery_id]
                            if confirmed.HasField("error"):
                                print("a result was rejected:", confirmed.error.message, file=sys.stderr)
                    elif kind in ("lost", "warning"):
                        print(response, file=sys.stderr)  # a long job should stop when it is lost
        except grpc.RpcError as error:
            if error.code().name in FINAL:
                sys.exit(error.details())
            print("resuming after:", error.details(), file=sys.stderr)
    time.sleep(0.5)
