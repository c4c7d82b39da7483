"""Threads, connections and context variables end with what they belong to."""

import asyncio
import contextvars
import queue
import threading

import pytest
from programs import output_of

import tidemark
from tidemark import _connections, _security, _threads, _waits
from tidemark._runtime import runtime

ENDS = {
    "closed": "client.close()",
    "dropped": "del client, producer, jobs",
}


@pytest.mark.parametrize("end", ENDS)
def test_threads_and_connections_end_with_their_client(address, end):
    source = f"""
    gc.disable()
    client = tidemark.connect(address)
    producer, jobs = client.topic('ending').producer(), client.queue('ending-jobs')
    producer.send(1).result()
    jobs.add()
    {ENDS[end]}
    until(lambda: threading.active_count() == 1)
    print(tidemark._runtime.runtime.process.channels)
    """
    assert output_of(address, source) == ["set()"]


def test_a_dropped_producer_ends_its_stream_after_its_records(broker, client):
    client.topic("t").producer().send(1)
    call = broker.accept("ProduceRecordStream")
    call.take()
    call.send(started={})
    assert call.take().write.records
    call.send(result={"receipts": [{}]})
    assert call.take() is None


def test_a_finalizer_in_the_thread_of_the_library_does_not_block_it(address):
    source = """
    gc.disable()
    client = tidemark.connect(address)
    class Service:
        def __init__(self):
            self.cycle, self.client = self, tidemark.connect(address)
            self.client.topic('finalized').create()
        def __del__(self):
            try:
                client.topic('finalized').send('farewell')
            except tidemark.UnavailableError as error:
                print('may still take effect' in error.message)
            self.client.close()
    async def collect():
        gc.collect()
    Service()
    tidemark._runtime.runtime.submit(collect()).result()
    print(next(client.topic('finalized').read(follow=True)).data)
    """
    assert output_of(address, source) == ["True", "farewell"]


def test_an_idle_thread_ends(monkeypatch):
    monkeypatch.setattr(_threads, "IDLE_SECONDS", 0)
    pool = _threads.ThreadPool()
    for _ in range(100):
        pool.run(threading.current_thread).result()
    pool.run(threading.current_thread).result().join()


def test_waits_take_no_threads_and_do_not_block_a_finished_one(address):
    source = """
    async def main():
        async with tidemark.aio.connect(address) as client:
            slow, quick = client.queue('behind'), client.queue('quick')
            await slow.add(id='job'), await quick.add(id='job')
            quick.process(lambda job: 'quick')
            waits = [asyncio.create_task(slow.wait('job')) for _ in range(1100)]
            await asyncio.sleep(0)
            print(await quick.wait('job'), threading.active_count() < 20)
            slow.process(lambda job: 'slow')
            print(set(await asyncio.gather(*waits)))
    asyncio.run(main())
    """
    assert output_of(address, source) == ["quick True", "{'slow'}"]


def test_a_wait_calls_again_before_the_first_heartbeat(broker, client, monkeypatch):
    monkeypatch.setattr(_waits, "POLL_SECONDS", 0.05)
    result = runtime.in_thread(lambda: client.queue("q").wait("job"))
    first = broker.accept("WaitForJob")
    first.ended.wait()
    broker.accept("WaitForJob")
    assert not result.done()


def test_a_connection_for_many_calls_ends_with_them(broker, client, monkeypatch):
    monkeypatch.setattr(_connections, "MAX_CALLS_PER_CONNECTION", 1)
    results = [runtime.in_thread(lambda: client.queue("q").wait("job")) for _ in range(2)]
    calls = [broker.accept("WaitForJob") for _ in results]
    assert calls[0].peer != calls[1].peer
    for call in calls:
        call.reply(ended={"type": "QUEUE_JOB_EVENT_TYPE_COMPLETED"})
    assert [each.result() for each in results] == [None, None]
    assert len(client._session.connections._open) == 1


def test_a_write_with_several_steps_ends_at_its_time_limit(broker):
    with tidemark.connect(broker.address, send_timeout=0.1) as client:
        assert isinstance(
            client._session.submit_write(asyncio.sleep(600)).exception(), tidemark.UnavailableError
        )


def test_a_token_function_that_hangs_is_called_again(monkeypatch):
    monkeypatch.setattr(_security, "TOKEN_ABANDON_SECONDS", 0.01)
    tokens = queue.Queue()
    security = tidemark.connect(token=tokens.get)._session.connections.security
    assert isinstance(runtime.submit(security.metadata()).exception(), tidemark.UnavailableError)
    monkeypatch.setattr(_security, "TOKEN_ABANDON_SECONDS", 600)
    tokens.put("late"), tokens.put("late"), security.discard_token()
    assert runtime.submit(security.metadata()).result() == (("authorization", "Bearer late"),)


variable = contextvars.ContextVar("variable", default="unset")


@pytest.mark.parametrize(
    ("style", "inherited"), [("blocking", "unset"), ("lambda", "unset"), ("async", "application")]
)
@pytest.mark.parametrize("middleware", [[], [tidemark.Middleware()]])
def test_the_context_variables_of_a_handler_end_with_its_call(address, style, inherited, middleware):
    seen = queue.Queue()

    def note(_):
        seen.put(variable.get())
        variable.set("handler")

    async def note_async(item):
        note(item)
        await asyncio.sleep(0)
        assert variable.get() == "handler"

    async def main():
        handler = {"blocking": note, "lambda": lambda item: note_async(item), "async": note_async}[style]
        name = f"variables-{style}-{len(middleware)}"
        async with tidemark.aio.connect(address, middleware=middleware) as client:
            topic, jobs = client.topic(name, partitions=1), client.queue(f"{name}-jobs")
            variable.set("first caller")
            async with topic.producer() as producer:
                for number in range(5):
                    await producer.send(number)
            added = await jobs.add_many(range(5))
            variable.set("application")
            topic.process(name, handler), jobs.process(handler)
            await asyncio.gather(*(jobs.wait(job.id) for job in added))
            return [await asyncio.to_thread(seen.get) for _ in range(10)]

    assert asyncio.run(main()) == [inherited] * 10
