"""Signals, and what a program stores when it ends."""

import signal
import sys

import pytest
from programs import output_of, program

import tidemark

ENDINGS = {
    "exit": (0, "tidemark.connect(address).topic('exit').producer().send(1)"),
    "sigterm": (
        143,
        """
with tidemark.connect(address) as client:
    client.topic('sigterm').producer().send(1)
    signal.raise_signal(signal.SIGTERM)""",
    ),
    "interrupt": (
        -signal.SIGINT,
        """
signal.signal(signal.SIGINT, signal.default_int_handler)
async def main():
    async with tidemark.aio.connect(address) as client:
        await client.topic('interrupt').producer().send(1)
        signal.raise_signal(signal.SIGINT)
        await asyncio.Future()
asyncio.run(main())""",
    ),
    "worker": (
        0,
        """
with tidemark.connect(address) as client:
    before = signal.getsignal(signal.SIGTERM)
    def run(job):
        while signal.getsignal(signal.SIGTERM) is before: pass
        os.kill(os.getpid(), signal.SIGTERM)
        job.transaction.send(client.topic('worker'), 1)
    client.queue('signalled').add(1)
    client.queue('signalled').process(run)
    client.run()""",
    ),
    "fork": (
        0,
        """
topic = tidemark.connect(address).topic('fork')
if os.fork() == 0:
    topic.producer().send(1)
else:
    assert os.wait()[1] == 0""",
    ),
}


@pytest.mark.parametrize("name", ENDINGS)
def test_nothing_is_lost_when_a_program_ends(address, tidemark_client, name):
    code, source = ENDINGS[name]
    if name in ("exit", "fork") and (3, 12) <= sys.version_info < (3, 12, 3):
        pytest.skip("this version of Python starts no thread while it exits")
    ended = program(address, source)
    assert ended.returncode == code, ended.stderr
    assert next(tidemark_client.topic(name).read(follow=True)).data == 1


# The handler's thread gets the signal when the main thread has fallen asleep.
MISDIRECTED_SIGNAL = """
def run(job):
    while sys._current_frames()[threading.main_thread().ident].f_code.co_name not in ('result_of', 'select'):
        time.sleep(0)
    signal.pthread_kill(threading.get_ident(), signal.SIGTERM)
def blocking():
    with tidemark.connect(address) as client:
        client.queue('blocking').add(1)
        client.queue('blocking').process(run)
        client.run()
async def in_loop():
    async with tidemark.aio.connect(address) as client:
        await client.queue('in-loop').add(1)
        client.queue('in-loop').process(run)
        await client.run()
"""


@pytest.mark.parametrize("main", ["blocking()", "asyncio.run(in_loop())"])
def test_workers_stop_if_another_thread_receives_the_signal(address, main):
    ended = program(address, MISDIRECTED_SIGNAL + main)
    assert ended.returncode == 0, ended.stderr


def test_the_alarm_of_a_program_ends_a_wait():
    source = """
def ring(*_): raise TimeoutError('rang')
signal.signal(signal.SIGALRM, ring)
signal.setitimer(signal.ITIMER_REAL, 0.1)
tidemark.connect(address).topic('unreachable').create()"""
    assert "TimeoutError: rang" in program("127.0.0.1:1", source).stderr


OWN_LOOP = """
async def handle(job):
    os.kill(os.getpid(), signal.SIGTERM)
    while worker.status().state != 'stopping':
        await asyncio.sleep(0.01)
    {rest}
async def main():
    global worker
    async with tidemark.aio.connect(address, shutdown_timeout={timeout}) as client:
        await client.queue('{queue}').add(id='job')
        worker = client.queue('{queue}').process(handle)
        await {wait}
    print('continued')
asyncio.run(main())
"""


@pytest.mark.parametrize(
    ("queue", "timeout", "rest", "wait", "state"),
    [
        ("finishes", 3600, "pass", "asyncio.Future()", "completed"),
        ("awaited", 3600, "pass", "worker.wait()", "completed"),
        ("too-slow", 0.2, "await asyncio.Future()", "asyncio.Future()", "waiting"),
        ("twice", 3600, "signal.raise_signal(15); await asyncio.Future()", "asyncio.Future()", "waiting"),
    ],
)
def test_sigterm_ends_a_loop_after_its_handlers(address, queue, timeout, rest, wait, state):
    source = OWN_LOOP.format(queue=queue, timeout=timeout, rest=rest, wait=wait)
    ended = program(address, source)
    assert (ended.returncode, ended.stdout) == (143, ""), ended.stderr
    with tidemark.connect(address) as client:
        assert client.queue(queue).find("job").state == state


def test_the_handler_of_the_application_gets_the_signal_after_run(address):
    source = """
    def own(*_): print('own')
    def handle(job):
        until(lambda: signal.getsignal(signal.SIGTERM) is not own)
        os.kill(os.getpid(), signal.SIGTERM)
        until(lambda: worker.status().state == 'stopping')
        print('handled')
    signal.signal(signal.SIGTERM, own)
    with tidemark.connect(address) as client:
        print(signal.getsignal(signal.SIGTERM) is own)
        client.queue('polite').add()
        worker = client.queue('polite').process(handle)
        client.run()
    print(signal.getsignal(signal.SIGTERM) is own)
    """
    assert output_of(address, source) == ["True", "handled", "own", "True"]


def test_a_handler_that_c_code_has_installed_stays(address):
    source = """
    import faulthandler
    faulthandler.register(signal.SIGTERM, open(os.devnull, 'w'))
    with tidemark.connect(address):
        pass
    signal.raise_signal(signal.SIGTERM)
    """
    output_of(address, source)


def test_the_loop_gets_no_signals_but_the_subprocess_of_a_handler_does(address):
    source = """
    def is_blocked(_=None): return signal.SIGTERM in signal.pthread_sigmask(signal.SIG_BLOCK, [])
    async def in_loop(): return is_blocked()
    with tidemark.connect(address) as client:
        jobs = client.queue('masks')
        jobs.process(is_blocked)
        print(client._session.submit(in_loop()).result(), jobs.wait(jobs.add().id))
    """
    assert output_of(address, source) == ["True False"]


def test_one_signal_stops_several_runs_which_then_restore_the_default(address):
    source = """
    async def main():
        clients = [tidemark.aio.connect(address) for _ in range(2)]
        for client in clients:
            client.queue('several').process(print)
        runs = asyncio.gather(*(client.run() for client in clients))
        await asyncio.sleep(0)
        signal.raise_signal(signal.SIGTERM)
        await runs
        print(signal.getsignal(signal.SIGTERM) == signal.SIG_DFL)
    asyncio.run(main())
    """
    assert output_of(address, source) == ["True"]


def test_the_exit_logs_the_records_that_it_could_not_store():
    source = """
    producer = tidemark.connect(address, shutdown_timeout=0).topic('lost').producer()
    for number in range(3): producer.send(number)
    """
    assert "may lose 3 unconfirmed record(s)" in program("127.0.0.1:1", source).stderr


EXITING_HANDLER = """
signal.signal(signal.SIGUSR1, lambda *_: sys.exit(3))
async def run(item):
    print(item.attempt)
    signal.raise_signal(signal.SIGUSR1) if item.data == 'signal' else sys.exit(3)
async def main():
    async with tidemark.aio.connect(address) as client:
        {start}
        await client.run()
asyncio.run(main())
"""


@pytest.mark.parametrize("source", ["queue", "topic"])
@pytest.mark.parametrize(("cause", "attempts"), [("handler", ["1", "2"]), ("signal", ["1", "1"])])
def test_an_exit_uses_an_attempt_only_if_the_handler_causes_it(
    address, tidemark_client, source, cause, attempts
):
    name = f"exit-{source}-{cause}"
    if source == "queue":
        tidemark_client.queue(name).add(cause, backoff=0)
        start = f"client.queue({name!r}).process(run)"
    else:
        tidemark_client.topic(name).send(cause)
        start = f"client.topic({name!r}).process({name!r}, run, backoff=0)"
    runs = [program(address, EXITING_HANDLER.format(start=start)) for _ in attempts]
    assert [(each.returncode, each.stdout.strip()) for each in runs] == [(3, each) for each in attempts]


@pytest.mark.parametrize("call", ["topic.send(1)", "jobs.add(1)", "producer.send(1); producer.flush()"])
def test_an_interrupt_at_any_step_of_a_call_leaves_the_client_usable(address, call):
    source = f"""
    import itertools
    def is_interrupted(step):
        steps = itertools.count()
        def profile(frame, event, argument):
            # Python runs signal handlers when a function begins, and after a call of C code.
            if event in ('call', 'c_return') and next(steps) == step:
                raise KeyboardInterrupt
        try:
            sys.setprofile(profile)
            {call}
            sys.setprofile(None)
        except KeyboardInterrupt:
            pass
        return next(steps) > step
    sys.unraisablehook = lambda _: None
    with tidemark.connect(address) as client:
        topic, jobs = client.topic('interrupted', partitions=1), client.queue('interrupted-jobs')
        producer = topic.producer()
        for step in itertools.count():
            {call}
            if not is_interrupted(step):
                break
    print(step > 10)
    """
    assert output_of(address, source) == ["True"]
