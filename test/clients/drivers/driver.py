"""Runs the commands of library-client.ts with the Python library. Usage: driver.py blocking|asyncio SETTINGS"""

import asyncio
import base64
import functools
import itertools
import json
import sys
import threading
from concurrent.futures import Future, ThreadPoolExecutor

import tidemark
import tidemark.aio

IS_BLOCKING = sys.argv[1] == "blocking"
settings = json.loads(sys.argv[2])
client = (tidemark if IS_BLOCKING else tidemark.aio).connect(
    settings["brokers"],
    ca_file=settings.get("caFile"),
    user=settings.get("user"),
    password=settings.get("password"),
    token=settings.get("token"),
    send_timeout=settings["sendTimeoutMs"] / 1000,
)
topic, queue = functools.cache(client.topic), functools.cache(client.queue)
producer = functools.cache(lambda name: topic(name).producer())
output_lock, producing = threading.Lock(), asyncio.Lock()
call_numbers, replies = itertools.count(1), {}


def emit(**message):
    with output_lock:
        print(json.dumps(message), flush=True)


def invoke(function, *args, **options):
    return asyncio.to_thread(function, *args, **options) if IS_BLOCKING else function(*args, **options)


def describe(error):
    kind = type(error).__name__.removesuffix("Error")
    return {"kind": kind, "name": getattr(error, "name", ""), "message": str(error)}


def item_of(item, data):
    return {"data": data, "key": item.key or "", "attempt": item.attempt, "partition": getattr(item, "partition", 0)}


def handler(command, finish):
    """Returns a handler that asks the test for its outcome, and passes that to `finish`."""

    def ask(item):
        number, message = next(call_numbers), item_of(item, item.data)
        replies[number] = reply = Future()
        reply.set_running_or_notify_cancel()
        emit(id=command["id"], call=number, item=message)
        return reply

    def blocking(item, *rest):
        return finish(ask(item).result(), item, *rest)

    async def awaiting(item, *rest):
        if command.get("blocks"):
            return blocking(item, *rest)
        return finish(await asyncio.wrap_future(ask(item)), item, *rest)

    return blocking if IS_BLOCKING else awaiting


async def produce(name, records):
    def send_all():
        return [producer(name).send(each["data"], key=each.get("key")) for each in records]

    async with producing:  # The lock is fair, so commands keep their order.
        deliveries = await invoke(send_all) if IS_BLOCKING else [await each for each in send_all()]
    errors = []
    for delivery in deliveries:
        try:
            delivery.result() if IS_BLOCKING and delivery.done() else await invoke(delivery.result)
        except tidemark.TidemarkError as error:
            errors.append(describe(error))
    return errors


async def read(command):
    def show(record):
        data = base64.b64encode(record.value).decode() if command.get("raw") else record.data
        emit(id=command["id"], item=item_of(record, data))

    def show_all():
        for record in records:
            show(record)

    records = topic(command["name"]).read(follow=command.get("follow", False))
    if IS_BLOCKING:
        return await invoke(show_all)
    async for record in records:
        show(record)


def write(outputs, _, transaction):
    for output in outputs:
        transaction.send(topic(output["topic"]), output["data"], key=output.get("key"))


def capitalize(target, record, transaction):
    transaction.send(topic(target), record.data.upper(), key=record.key)


async def run(command):
    name, data, group = command["name"], command.get("data"), command.get("group")
    retries = {
        "attempts": 2,
        "backoff": command.get("backoffMs", 1) / 1000,
        "dead_letter_topic": command.get("deadLetterTopic", f"{group}-dead"),
    }
    match command["operation"]:
        case "send":
            target = topic(name, acks=1 if command.get("acks") == "leader" else "all")
            await invoke(target.send, base64.b64decode(data) if command.get("raw") else data, key=command.get("key"))
        case "produce":
            return await produce(name, command["records"])
        case "read":
            await read(command)
        case "process":
            await invoke(topic(name).process(group, handler(command, lambda *_: None), **retries).wait)
        case "transform":
            await invoke(topic(name).transform(group, handler(command, write), **retries).wait)
        case "capitalize":
            await invoke(topic(name).transform(group, functools.partial(capitalize, command["target"])).wait)
        case "add":
            return (await invoke(queue(name).add, data, id=command["job"])).id
        case "wait":
            return await invoke(queue(name).wait, command["job"])
        case "work":
            work = handler(command, lambda result, _: result)
            await invoke(queue(name).process(work, concurrency=command["concurrency"]).wait)
        case "close":
            await invoke(client.close)


async def respond(command):
    try:
        emit(id=command["id"], result=await run(command))
    except Exception as error:
        emit(id=command["id"], error=describe(error))


def read_commands(loop):
    """Runs in a thread, so that a handler that blocks the loop still gets its reply."""
    running = []
    for command in map(json.loads, sys.stdin):
        if "call" not in command:
            running.append(asyncio.run_coroutine_threadsafe(respond(command), loop))
        elif "failure" in command:
            replies.pop(command["call"]).set_exception(RuntimeError(command["failure"]))
        else:
            replies.pop(command["call"]).set_result(command.get("data"))


async def main():
    loop = asyncio.get_running_loop()
    loop.set_default_executor(ThreadPoolExecutor(1000))
    await asyncio.to_thread(read_commands, loop)


asyncio.run(main())
