"""Runs the commands of library-client.ts with the Python library. Usage: app.py blocking|asyncio SETTINGS"""

import asyncio
import functools
from concurrent.futures import ThreadPoolExecutor

import tidemark
from connection import client, data_format, queue, topic
from handlers import describe_item, handler, item_options, record_data, replies, write
from wire import IS_BLOCKING, commands, describe, emit, settings

producer = functools.cache(lambda name: topic(name).producer())
producing, workers = asyncio.Lock(), []


def invoke(function, *args, **options):
    return asyncio.to_thread(function, *args, **options) if IS_BLOCKING else function(*args, **options)


def seconds(fields, name):
    return fields[name] / 1000 if name in fields else None


async def send(command):
    target = topic(command["name"], acks=1 if command.get("acks") == "leader" else "all")
    sending = invoke(target.send, record_data(command), **item_options(command))
    receipt = await asyncio.wait_for(sending, seconds(command, "cancelAfterMs"))
    return {"partition": receipt.partition, "offset": receipt.offset}


async def produce(name, records):
    def send_all():
        return [producer(name).send(record_data(each), **item_options(each)) for each in records]

    async with producing:  # The lock is fair, so commands keep their order.
        deliveries = await invoke(send_all) if IS_BLOCKING else [await each for each in send_all()]
    errors = []
    for delivery in deliveries:
        try:
            delivery.result() if IS_BLOCKING and delivery.done() else await invoke(delivery.result)
        except tidemark.TidemarkError as error:
            errors.append(describe(error))
    return errors


async def flush(command):
    once = topic(command["name"]).producer()
    await invoke(once.send, record_data(command))
    await invoke(once.close, seconds(command, "limitMs"))


async def transact(outputs):
    def blocking():
        with client.transaction() as transaction:
            write(transaction, outputs)

    if IS_BLOCKING:
        return await invoke(blocking)
    async with client.transaction() as transaction:
        write(transaction, outputs)


async def read(command):
    def show_all():
        for record in records:
            emit(id=command["id"], item=describe_item(record))

    records = topic(command["name"], **data_format(command)).read(follow=command.get("follow", False))
    if IS_BLOCKING:
        return await invoke(show_all)
    async for record in records:
        emit(id=command["id"], item=describe_item(record))


def capitalize(target, record, transaction):
    transaction.send(topic(target), record.data.upper(), key=record.key)


def start_worker(command):
    name, group, limit = command["name"], command.get("group"), seconds(command, "maxProcessingMs")
    if command["operation"] == "capitalize":
        return topic(name).transform(group, functools.partial(capitalize, command["target"]))
    if command["operation"] == "work":
        jobs = queue(name, **data_format(command))
        return jobs.process(handler(command), concurrency=command["concurrency"], max_processing_time=limit)
    source = topic(name, **data_format(command))
    if command["operation"] == "processBoth":
        start = functools.partial(client.process, [source, topic(command["target"], deserializer=bytes)])
    elif command["operation"] == "transform":
        start = source.transform
    else:
        start = source.process_batches if command.get("inBatches") else source.process
    return start(
        group,
        handler(command),
        attempts=command["attempts"],
        backoff=seconds(command, "backoffMs"),
        dead_letter_topic=command["deadLetterTopic"],
        max_processing_time=limit,
        member=command.get("member", ""),
    )


def describe_worker(worker):
    status = worker.status()
    return {
        "state": status.state,
        "error": str(status.error or ""),
        "running": status.running,
        "abandoned": status.abandoned,
    }


def job_options(job):
    times = {"delay": seconds(job, "delayMs"), "debounce": seconds(job, "debounceMs")}
    return {"id": job.get("job") or None, **times, **item_options(job)}


def to_flow(job):
    children, is_optional = [to_flow(child) for child in job.get("children", [])], job.get("optional", False)
    return tidemark.Flow(
        queue(job["queue"]), job["data"], children=children, optional=is_optional, **job_options(job)
    )


def describe_job(job):
    return {"id": job.id, "state": job.state, "data": job.data}


async def run_on_queue(jobs, command):
    async def add(job):
        return (await invoke(jobs.add, job.get("data"), **job_options(job))).id

    argument = command.get("argument")
    match command["operation"]:
        case "add":
            return await add(command)
        case "addMany":
            many = [tidemark.NewJob(job["data"], **job_options(job)) for job in command["records"]]
            return [
                {"id": each.id, "isDuplicate": each.is_duplicate}
                for each in await invoke(jobs.add_many, many)
            ]
        case "addConcurrently":
            outcomes = await asyncio.gather(*map(add, command["records"]), return_exceptions=True)
            return [each if isinstance(each, str) else describe(each) for each in outcomes]
        case "wait":
            return await invoke(jobs.wait, command["job"], timeout=seconds(command, "limitMs"))
        case "find":
            job = await invoke(jobs.find, argument)
            return job and describe_job(job) | {"result": job.result}
        case "cancel":
            return await invoke(jobs.cancel, argument)
        case "runNow":
            return await invoke(jobs.run_now, argument)
        case "list":
            return [describe_job(job) for job in await invoke(jobs.list, argument)]
        case "counts":
            counts = await invoke(jobs.counts)
            return {
                state: getattr(counts, state)
                for state in ("waiting", "delayed", "active", "retrying", "dead")
            }
        case "resend" | "discard" as action:
            return await invoke(getattr(jobs, action), argument) == 1
        case "resendAll":
            return await invoke(jobs.resend_all)
        case "discardAll":
            return await invoke(jobs.discard_all)
        case "cron":
            due = await invoke(
                jobs.cron, argument, command["expression"], command["data"], time_zone=command["timeZone"]
            )
            return due.timestamp() * 1000
        case "removeCron":
            return await invoke(jobs.remove_cron, argument)
        case "crons":
            crons = await invoke(jobs.crons)
            return [
                {"name": each.name, "expression": each.expression, "timeZone": each.time_zone}
                for each in crons
            ]


async def run(command):
    match command["operation"]:
        case "send":
            return await send(command)
        case "produce":
            return await produce(command["name"], command["records"])
        case "flush":
            await flush(command)
        case "transaction":
            await transact(command["outputs"])
        case "read":
            await asyncio.wait_for(read(command), None if IS_BLOCKING else seconds(command, "limitMs"))
        case "process" | "processBoth" | "transform" | "capitalize" | "work":
            workers.append(worker := start_worker(command))
            await invoke(worker.wait)
        case "addFlow":
            return (await invoke(client.add_flow, to_flow(command))).id
        case "status":
            return {"isHealthy": client.is_healthy(), "workers": [describe_worker(each) for each in workers]}
        case "close":
            await invoke(client.close, seconds(settings, "closeTimeoutMs"))
        case _:
            return await run_on_queue(queue(command["name"]), command)


async def respond(command):
    try:
        emit(id=command["id"], result=await run(command))
    except Exception as error:
        emit(id=command["id"], error=describe(error))


def read_commands(loop):
    """Runs in a thread, so that a handler that blocks the loop still gets its reply."""
    running = []
    for command in commands():
        if "call" in command:
            replies.pop(command["call"]).set_result(command)
        else:
            running.append(asyncio.run_coroutine_threadsafe(respond(command), loop))


async def main():
    loop = asyncio.get_running_loop()
    loop.set_default_executor(ThreadPoolExecutor(1000))
    await asyncio.to_thread(read_commands, loop)


asyncio.run(main())
