"""A worker for the queue `resizes`. It can run next to those of uploads.ts."""
import itertools, json, os, queue, sys, time, traceback
import grpc
from tidemark.v1.queues_pb2 import ProcessJobsRequest
from tidemark.v1.queues_pb2_grpc import QueueServiceStub


def resize(file, width, on_progress):
    """Stands in for an image library. Returns the name of the new file."""
    for percent in (25, 50, 75, 100):
        time.sleep(0.05)
        on_progress(percent)
    return f"{width}/{file}"


def run(job, requests):
    def on_progress(percent):
        report = {"delivery_id": job.delivery_id, "progress": json.dumps(percent).encode()}
        requests.put(ProcessJobsRequest(reports=[report]))

    print("resizing", job.id, flush=True)
    try:
        value = resize(**json.loads(job.data), on_progress=on_progress)
        result = {"outcome": "JOB_OUTCOME_COMPLETED", "value": json.dumps(value).encode()}
    except Exception as error:
        result = {"outcome": "JOB_OUTCOME_FAILED", "error": str(error), "stack": traceback.format_exc()}
    requests.put(ProcessJobsRequest(results=[{"delivery_id": job.delivery_id, **result}]))


for broker in itertools.cycle(os.environ.get("TIDEMARK_BROKERS", "127.0.0.1:9290").split(",")):
    requests = queue.SimpleQueue()
    requests.put(ProcessJobsRequest(start={"queue": "resizes"}, slots=1))
    try:
        with grpc.insecure_channel(broker) as channel:
            for response in QueueServiceStub(channel).ProcessJobs(iter(requests.get, None)):
                if response.HasField("job"):
                    run(response.job, requests)
                else:
                    print(response, file=sys.stderr)  # an error, or a lost job
    except grpc.RpcError as error:
        print("connecting again:", error.details(), file=sys.stderr)
    finally:
        requests.put(None)  # ends the thread that sends the requests
    time.sleep(1)
