"""Handlers that pass each record or job to the test, and do what it replies."""

import asyncio
import contextvars
import functools
import itertools
from concurrent import futures

import tidemark
from connection import active_span_id, queue, topic
from wire import IS_BLOCKING, emit

call_numbers, replies = itertools.count(1), {}
was_set = contextvars.ContextVar("was_set", default=False)


def record_data(fields):
    return tidemark.NULL if fields.get("data") is None else fields["data"]


def item_options(fields):
    return {"key": fields.get("key"), "headers": fields.get("headers")}


def say_later(kind, _data):
    raise getattr(tidemark, kind)(0.1)


def write(transaction, outputs):
    for output in outputs:
        options = {"serializer": functools.partial(say_later, output["later"])} if "later" in output else {}
        if "queue" in output:
            transaction.add(queue(output["queue"], **options), output["data"], **item_options(output))
        else:
            transaction.send(topic(output["topic"], **options), record_data(output), **item_options(output))


def describe_item(item):
    data = {"$tombstone": True} if getattr(item, "is_tombstone", False) else item.data
    described = {"data": data, "key": item.key or "", "headers": item.headers, "attempt": item.attempt}
    if isinstance(item, tidemark.Record):
        described |= {"topic": item.topic, "partition": item.partition}
    return described


class Call:
    """Asks the test about one record or job. It reports a request to stop, and keeps waiting."""

    def __init__(self, command, item, children):
        self.item, self.number, self.reply = item, next(call_numbers), futures.Future()
        replies[self.number] = self.reply
        message = describe_item(item) | {"hasInherited": was_set.get(), "spanId": active_span_id()}
        message["children"] = [
            {"id": each.id, "state": each.state, "result": each.result} for each in children
        ]
        was_set.set(True)
        emit(id=command["id"], call=self.number, item=message)

    def block(self):
        while not futures.wait([self.reply], 0.02).done:
            if self.item.is_lost:
                emit(told=self.number)
                break

    async def wait(self):
        waiter = asyncio.wrap_future(self.reply)
        while not waiter.done():
            try:
                await asyncio.shield(waiter)
            except asyncio.CancelledError:
                emit(told=self.number)

    def finish(self, transaction):
        reply = self.reply.result()
        write(transaction or getattr(self.item, "transaction", None), reply["outputs"])
        match reply.get("kind"):
            case "RetryAfter" | "Postpone" as kind:
                raise getattr(tidemark, kind)(reply["delayMs"] / 1000)
            case "Unrecoverable":
                raise tidemark.UnrecoverableError(reply["failure"])
            case "Error":
                raise RuntimeError(reply["failure"])
        return reply.get("data")


def handler(command):
    def items_of(argument):
        return argument if command.get("inBatches") else [argument]

    def blocking(argument, transaction=None):
        for item in items_of(argument):
            call = Call(command, item, item.children() if command.get("loadsChildren") else [])
            call.block()
            result = call.finish(transaction)
        return result

    async def awaiting(argument, transaction=None):
        for item in items_of(argument):
            call = Call(command, item, await item.children_async() if command.get("loadsChildren") else [])
            if command.get("blocks"):
                call.block()
            else:
                await call.wait()
            result = call.finish(transaction)
        return result

    return blocking if IS_BLOCKING else awaiting
