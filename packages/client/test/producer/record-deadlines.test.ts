// Records with deadlines of their own share batches, and still fail one by one.
import { expect } from 'chai';
import type { Producer } from '@tidemark/client';
import type { Fault } from '../fakes/fake-cluster.ts';
import { until } from '../fakes/test-clock.ts';
import { numbered, rejection, startFixture, type Fixture } from '../fixture.ts';

const [SHORT_MS, BACKOFF_MS, LONG_MS] = [2_000, 10_000, 100_000];

describe('records with their own deadlines', () => {
  let fixture: Fixture;
  let producer: Producer<string, string>;

  beforeEach(async () => {
    fixture = await startFixture();
    fixture.clock.hurryMs = 10;
    fixture.cluster.addTopic('orders', 1);
    const config = { 'linger.ms': 0, 'retry.backoff.ms': BACKOFF_MS, 'retry.backoff.max.ms': BACKOFF_MS };
    producer = fixture.producer({ config });
    await send('first', LONG_MS);
  });
  afterEach(() => fixture.stop());

  const send = (value: string, timeoutMs: number, signal?: AbortSignal) =>
    producer.sendUntil({ topic: 'orders', value }, fixture.clock.monotonicMs() + timeoutMs, signal);
  const stored = () => fixture.cluster.partition('orders').values().slice(1);

  /** Resolves when the batch of the records that were just sent waits for its retry. */
  function failOnce(fault: Fault): Promise<void> {
    fixture.cluster.onProduce = ({ attempt }) => (attempt === 2 ? fault : 'store');
    return until(() => fixture.cluster.attempts.length === 2 && producer.metrics.requestsInFlight === 0);
  }

  it('share a batch, however their deadlines differ', async () => {
    await Promise.all(numbered(50).map((value, at) => send(value, at % 2 === 0 ? SHORT_MS : LONG_MS - at)));
    expect(fixture.cluster.attempts.map(({ recordCount }) => recordCount)).to.deep.equal([1, 50]);
  });

  it('leave a rejected batch when they expire or are cancelled, and the others are stored in order', async () => {
    const stop = new AbortController();
    const sent = [send('a', LONG_MS)];
    const expired = rejection(send('expired', SHORT_MS));
    const cancelled = rejection(send('cancelled', LONG_MS, stop.signal));
    sent.push(send('b', LONG_MS));
    await failOnce('THROTTLING_QUOTA_EXCEEDED');
    const unsent = rejection(send('unsent', SHORT_MS));
    sent.push(send('c', LONG_MS));
    stop.abort();
    producer.dropCancelled();
    await cancelled;
    fixture.clock.advance(SHORT_MS + 1);
    for (const error of [await expired, await unsent])
      expect(error.error).to.equal('THROTTLING_QUOTA_EXCEEDED');
    fixture.clock.advance(2 * BACKOFF_MS);
    expect((await Promise.all(sent)).map(({ offset }) => offset)).to.deep.equal([1, 2, 3]);
    expect(stored()).to.deep.equal(['a', 'b', 'c']);
    expect(producer.metrics.bufferedBytes).to.equal(0);
  });

  for (const [fault, values] of [
    ['store', ['expired', 'a']],
    ['THROTTLING_QUOTA_EXCEEDED', ['a']],
  ] as const) {
    it(`expire in flight without the others, if the leader's outcome is ${fault}`, async () => {
      const { cluster, clock } = fixture;
      cluster.holdResponses = true;
      const [expired, patient] = [rejection(send('expired', SHORT_MS)), send('a', LONG_MS)];
      const responded = failOnce(fault);
      await until(() => cluster.heldResponses.length === 1);
      clock.advance(SHORT_MS + 1);
      expect((await expired).error).to.equal('REQUEST_TIMED_OUT');
      cluster.holdResponses = false;
      cluster.heldResponses.shift()!();
      await responded;
      clock.advance(2 * BACKOFF_MS);
      await patient;
      expect(stored()).to.deep.equal(values);
    });
  }

  for (const fault of ['OUT_OF_ORDER_SEQUENCE_NUMBER', 'MESSAGE_TOO_LARGE'] as const) {
    it(`expire without the others, if a request with several batches gets ${fault}`, async () => {
      const { cluster, clock } = fixture;
      cluster.holdResponses = true;
      cluster.onProduce = ({ attempt }) => (attempt === 2 ? fault : 'store');
      const values = ['a', 'b'.repeat(100_000)];
      const expired = rejection(send('expired', SHORT_MS));
      const sent = values.map((value) => send(value, LONG_MS));
      await until(() => cluster.heldResponses.length === 1);
      expect(cluster.attempts).to.have.length(3);
      clock.advance(SHORT_MS + 1);
      await expired;
      cluster.holdResponses = false;
      clock.hurryMs = 2 * BACKOFF_MS;
      cluster.releaseResponses();
      await Promise.all(sent);
      expect(stored()).to.deep.equal(values);
    });
  }

  it('fail together if their batch may be stored, so that none is sent late or stored twice', async () => {
    const errors = [rejection(send('a', SHORT_MS)), rejection(send('b', LONG_MS))];
    await failOnce('REQUEST_TIMED_OUT');
    fixture.clock.advance(2 * BACKOFF_MS);
    for (const { error } of await Promise.all(errors)) expect(error).to.equal('REQUEST_TIMED_OUT');
    await send('c', LONG_MS);
    expect(stored()).to.deep.equal(['c']);
  });
});
