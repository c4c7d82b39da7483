import asyncio
import inspect
import pickle
import queue
import socket
import subprocess
import time

import grpc
import pytest
from scripted_broker import ScriptedBroker

import tidemark
from tidemark import _calls, _connection, _connections, _streams
from tidemark._connections import Retries
from tidemark._errors import network_error
from tidemark._runtime import runtime
from tidemark.v1 import queues_pb2


def start_send(client):
    return runtime.in_thread(lambda: client.topic("t").send({"a": "ü"}))


def test_a_retry_has_the_same_id_and_obeys_the_pushback(broker, client):
    sent = start_send(client)
    first = broker.accept("ProduceRecords")
    [record] = first.take().records
    assert record.id and record.value == '{"a":"ü"}'.encode()
    began = time.monotonic()
    first.fail("RESOURCE_EXHAUSTED", "THROTTLING_QUOTA_EXCEEDED: wait", [("grpc-retry-pushback-ms", "300")])
    second = broker.accept("ProduceRecords")
    assert time.monotonic() - began >= 0.3
    assert second.take().records[0] == record
    second.reply(receipts=[{"partition": 2, "offset": 7}])
    assert sent.result() == tidemark.Receipt(2, 7, False)


def test_a_silent_send_is_hedged_on_a_new_connection(broker, client, monkeypatch):
    monkeypatch.setattr(_calls, "HEDGE_SECONDS", 0.05)
    sent = start_send(client)
    first, second = broker.accept("ProduceRecords"), broker.accept("ProduceRecords")
    assert first.peer != second.peer and first.take() == second.take()
    second.reply(receipts=[{"offset": 1}])
    assert sent.result().offset == 1
    first.ended.wait()


def test_a_host_that_ignores_the_check_after_a_cancelled_call_is_skipped(broker, monkeypatch):
    monkeypatch.setattr(_connection, "CHECK_SECONDS", 0.01)
    monkeypatch.setattr(_connections, "AVOID_SECONDS", 600)
    with (
        socket.create_server(("127.0.0.1", 0)) as silent,
        tidemark.connect([f"127.0.0.1:{silent.getsockname()[1]}", broker.address]) as client,
    ):
        connections, replaced = client._session.connections, queue.Queue()
        monkeypatch.setattr(connections, "replace", replaced.put)
        connections._index = 1  # The first call goes to the next address.
        creating = client._session.submit(client.topic("t")._core.create())
        with silent.accept()[0]:
            creating.cancel()
            assert replaced.get().address == connections.addresses[0]
            assert [connections._next_address() for _ in range(2)] == [broker.address] * 2


def test_a_call_that_an_old_broker_lacks_is_not_repeated(broker, client):
    sent = start_send(client)
    broker.accept("ProduceRecords").fail("UNIMPLEMENTED", "Received http2 header with status: 404")
    broker.accept("ProduceRecords").fail("UNIMPLEMENTED", "The server does not implement the method /a/B")
    assert sent.exception().name == "UNSUPPORTED_VERSION"


def test_a_final_error_has_the_name_and_advice_of_the_broker(broker, client):
    sent = start_send(client)
    broker.accept("ProduceRecords").fail("PERMISSION_DENIED", "TOPIC_AUTHORIZATION_FAILED: add an ACL")
    error = pickle.loads(pickle.dumps(sent.exception()))
    assert type(error) is tidemark.PermissionDeniedError
    assert (error.name, error.message) == ("TOPIC_AUTHORIZATION_FAILED", "add an ACL")


@pytest.mark.parametrize(
    ("call", "advice"),
    [
        (lambda jobs: jobs.wait(tidemark.AddedJob("a", False)), "the `id` of what `add` has returned"),
        (lambda jobs: jobs.wait("a", timeout="5"), "timeout is '5'; pass a number of seconds"),
        (lambda jobs: jobs.process(print, concurrency="3"), "concurrency is '3'; use a number"),
    ],
)
def test_an_argument_of_the_wrong_type_is_named(client, call, advice):
    with pytest.raises(tidemark.InvalidRequestError, match=advice):
        call(client.queue("jobs"))


def test_a_dead_address_does_not_hide_the_answer_of_a_broker(client, caplog):
    retries = Retries(client._session.connections, "send")
    answer = tidemark.UnavailableError("NOT_ENOUGH_REPLICAS", "start a broker")
    for error in (network_error("refused"), answer, network_error("refused")):
        retries.delay_after(error)
    assert retries.cause is answer and "NOT_ENOUGH_REPLICAS" in caplog.text


def test_a_job_without_an_id_is_repeated_with_the_same_retry_id(broker, client):
    added = runtime.in_thread(lambda: client.queue("q").add(1))
    first = broker.accept("AddJobs")
    [job] = first.take().jobs
    assert job.retry_id and not job.id
    first.fail("UNAVAILABLE")
    second = broker.accept("AddJobs")
    assert second.take().jobs[0] == job
    second.reply(results=[{"id": "derived"}])
    assert added.result().id == "derived"


def test_a_raw_write_is_repeated_only_after_a_refusal(broker, client):
    request = queues_pb2.AddJobsRequest(queue="q")
    added = runtime.in_thread(lambda: client.call(request, queues_pb2.AddJobsResponse))
    broker.accept("AddJobs").fail("RESOURCE_EXHAUSTED")
    broker.accept("AddJobs").fail("UNAVAILABLE")
    assert isinstance(added.exception(), tidemark.UnavailableError)


def test_a_reader_resumes_after_an_early_end_and_cancels_when_it_is_dropped(broker, client):
    records = client.topic("t").read()
    read = runtime.in_thread(lambda: [next(records).data, next(records).data])
    broker.accept("ReadRecords").reply(records={"records": [{"value": b"1"}]}, resume_token=b"one")
    second = broker.accept("ReadRecords")
    assert second.take().resume_token == b"one"
    second.send(records={"records": [{"value": b"2"}]})
    assert read.result() == [1, 2]
    records.close()
    second.ended.wait()


def test_a_burst_of_transactions_shares_a_few_ids(broker, in_loop):
    async def transact(client):
        async with client.transaction() as transaction:
            transaction.send(client.topic("t"), 1)

    in_loop(lambda client: asyncio.gather(*(transact(client) for _ in range(32))))
    ids = set()
    for _ in range(2):
        for call in [broker.accept("CommitTransaction") for _ in range(16)]:
            ids.add(call.take().sequence.transactional_id)
            call.reply()
    assert len(ids) == 16


def test_a_silent_stream_moves_to_a_new_connection(broker, client, monkeypatch):
    monkeypatch.setattr(_streams, "TICK_SECONDS", 0.02)
    client.queue("q").process(print)
    assert broker.accept("ProcessJobs").peer != broker.accept("ProcessJobs").peer


def test_the_patience_grows_for_a_message_that_takes_long():
    series = _streams.StreamSeries(None, None, "")
    series.has_answered = True
    waits = [next(ticks for ticks in range(100) if series.is_too_silent(ticks)) for _ in range(3)]
    assert waits == [12, 24, 48]


@pytest.fixture
def tls(broker, tmp_path):
    """A broker with mutual TLS, and the options that fit it."""
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert"
    subprocess.run(
        [*command.split(), "-subj", "/CN=b", "-addext", "subjectAltName=DNS:b"], cwd=tmp_path, check=True
    )
    key, cert = tmp_path / "key", tmp_path / "cert"
    secure = ScriptedBroker(
        grpc.ssl_server_credentials([(key.read_bytes(), cert.read_bytes())], cert.read_bytes(), True)
    )
    yield secure, {"ca_file": cert, "cert_file": cert, "key_file": key, "server_name": "b"}
    secure.stop()


@pytest.mark.parametrize("mistake", ["ca_file", "server_name", "listener"])
def test_a_tls_mistake_is_final(broker, tls, mistake):
    secure, options = tls
    options.pop(mistake, None)
    with tidemark.connect((broker if mistake == "listener" else secure).address, **options) as client:
        with pytest.raises(tidemark.AuthenticationError, match=mistake):
            client.topic("t").send(1)
        with pytest.raises(tidemark.AuthenticationError, match=mistake):
            client.queue("q").process(print).wait()


def test_one_address_with_a_tls_mistake_is_only_an_outage(broker, tls):
    secure, options = tls
    with tidemark.connect([broker.address, secure.address], **options) as client:
        sent = start_send(client)
        for _ in range(2):
            secure.accept("ProduceRecords").fail()
        secure.accept("ProduceRecords").reply(receipts=[{}])
        sent.result()


def test_a_rejected_token_is_renewed_once_over_mutual_tls(tls):
    secure, options = tls
    with tidemark.connect(secure.address, token=iter(["old", "new"]).__next__, **options) as client:
        sent = start_send(client)
        for token in ("old", "new"):
            call = secure.accept("ProduceRecords")
            assert call.metadata["authorization"] == f"Bearer {token}"
            call.fail("UNAUTHENTICATED", "SASL_AUTHENTICATION_FAILED: expired")
        assert isinstance(sent.exception(), tidemark.AuthenticationError)
    with (
        tidemark.connect(secure.address, user="ann", password="secret", **options) as client,
        client.channel() as channel,
    ):
        pending = channel.unary_unary("/tidemark.v1.QueueService/FindJob").future(b"")
        assert secure.accept("FindJob").metadata["authorization"] == "Basic YW5uOnNlY3JldA=="
        pending.cancel()


def test_a_worker_outlasts_a_token_function_that_returns_expired_tokens(tls):
    secure, options = tls
    client = tidemark.connect(secure.address, token=lambda: "token", **options)
    client.topic("t").create()
    client.queue("q").process(print)
    for _ in range(3):
        secure.accept("ProcessJobs").fail("UNAUTHENTICATED", "SASL_AUTHENTICATION_FAILED: expired")
    call = secure.accept("ProcessJobs")
    closing = runtime.in_thread(client.close)
    list(iter(call.take, None))
    call.end()
    closing.result()


@pytest.mark.parametrize("name", ["Client", "Delivery", "Producer", "Queue", "Topic", "Worker"])
def test_both_interfaces_have_the_same_methods(name):
    def methods(module):
        members = inspect.getmembers(getattr(module, name), inspect.isfunction)
        return {
            key: (inspect.signature(each).parameters, each.__doc__) for key, each in members if key[0] != "_"
        }

    assert methods(tidemark) == methods(tidemark.aio)


def test_the_stubs_coexist_with_those_of_google():
    pytest.importorskip("google.rpc.error_details_pb2")
