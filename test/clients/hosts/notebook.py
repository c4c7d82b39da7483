"""Runs cells in a real Jupyter kernel, and prints the output or the error of each."""

from jupyter_client.manager import start_new_kernel

# The kernel is interrupted when a cell prints "waiting".
CELLS = [
    "import tidemark; client = tidemark.connect(); squares = client.queue('squares')",
    "client.topic('cells').send(1); print(squares.wait(squares.add(2).id))",
    "other = tidemark.aio.connect(); jobs = other.queue('squares'); await other.topic('cells').send(2)",
    "print(await jobs.wait((await jobs.add(3)).id))",
    "idle = client.queue('idle').add(1); print('waiting', flush=True); client.queue('idle').wait(idle.id)",
    "await other.topic('cells').send(3); print('waiting', flush=True); await other.queue('idle').wait(idle.id)",
    "async def answer(job): return 'answered'\nworker = other.queue('idle').process(answer)",
    "print(await other.queue('idle').wait(idle.id))",
]


def show(message):
    content = message["content"]
    if message["msg_type"] == "error":
        print(content["ename"])
    elif content.get("name") == "stdout" and content["text"].strip() == "waiting":
        manager.interrupt_kernel()
    elif content.get("name") == "stdout" and content["text"].strip():
        print(content["text"].strip())


manager, kernel = start_new_kernel()
try:
    for cell in CELLS:
        kernel.execute_interactive(cell, output_hook=show, stop_on_error=False)
finally:
    kernel.stop_channels()
    manager.shutdown_kernel(now=True)
