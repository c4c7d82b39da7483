"""A child can use the library whatever its parent was doing, and is not affected by it otherwise."""

import pytest
from programs import output_of

PARENTS = {
    "closed": "with tidemark.connect(address) as setup: setup.topic('forked').create()",
    "idle": "client.topic('forked').send(0)",
    "busy": """
client.queue('forked-echo').process(lambda job: job.data).ready()
client.topic('forked').producer().send(0).result()""",
}


@pytest.mark.parametrize("parent", PARENTS)
def test_children_and_their_parent_keep_working(address, parent):
    source = f"""
client = tidemark.connect(address)
{PARENTS[parent]}
for number in range(10):
    if os.fork() == 0:
        for each in client, tidemark.connect(address):
            each.topic('forked').send(number)
            assert each.queue('forked-jobs').add(number).id
        sys.exit()
    print(os.wait()[1], flush=True)
client.topic('forked').send(0)"""
    assert output_of(address, source) == ["0"] * 10


def test_a_fork_waits_until_no_thread_polls_in_grpc(address):
    source = """
    process = tidemark._runtime.runtime.process
    pause = process.before_fork
    def pause_and_count_pollers():
        pause()
        print(sum(frame.f_code.co_name == 'channel_spin' for frame in sys._current_frames().values()))
    process.before_fork = pause_and_count_pollers
    tidemark.connect(address).queue('polled').process(print).ready()
    os.wait() if os.fork() else os._exit(0)
    """
    assert output_of(address, source) == ["0"]


def test_a_child_leaves_the_work_of_its_parent_alone(address):
    source = """
    with tidemark.connect(address) as client, client.topic('inherited').producer() as producer:
        worker = client.queue('inherited-jobs').process(lambda job: os.getpid())
        producer.send(1).result()
        reader = client.topic('inherited').read(follow=True)
        next(reader)
        producer.send(2)
        if os.fork() == 0:
            for use in lambda: producer.send(3), producer.flush, worker.wait, lambda: next(reader):
                try: use()
                except tidemark.ForkError as error: print(error.message.split()[1])
            gc.collect()
            sys.exit()
        print(os.wait()[1])
        jobs = client.queue('inherited-jobs')
        print(jobs.wait(jobs.add().id) == os.getpid(), worker.status().error)
    print([record.data for record in tidemark.connect(address).topic('inherited').read()])
    """
    refusals = ["producer", "producer", "worker", "reader"]
    assert output_of(address, source) == [*refusals, "0", "True None", "[1, 2]"]


def test_the_child_of_a_handler_dies_of_sigterm(address):
    source = """
    def handle(job):
        until(lambda: signal.getsignal(signal.SIGINT) is not signal.default_int_handler)
        if (child := os.fork()) == 0:
            time.sleep(30)
            os._exit(0)
        os.kill(child, signal.SIGTERM)
        print(os.waitpid(child, 0)[1])
        # A handler in Python could not end a child that is stuck in native code.
        if (child := os.fork()) == 0:
            os._exit(signal.getsignal(signal.SIGTERM) != signal.SIG_DFL)
        print(os.waitpid(child, 0)[1])
        worker.stop()
    signal.signal(signal.SIGINT, signal.default_int_handler)
    with tidemark.connect(address) as client:
        client.queue('pool').add()
        worker = client.queue('pool').process(handle)
        client.run()
    """
    assert output_of(address, source) == ["15", "0"]
