"""A worker for the queue `resizes`. It can run next to those of uploads.ts."""

import time

import tidemark


def resize(job):
    print("resizing", job.id, flush=True)
    for percent in (25, 50, 75, 100):
        time.sleep(0.05)  # This stands in for an image library.
        job.progress(percent)
    return f"{job.data['width']}/{job.data['file']}"


with tidemark.connect() as client:
    client.queue("resizes").process(resize)
    client.run()
