// Mixes deadlines, cancellations and faults, and compares what the callers were told with the log.
import { expect } from 'chai';
import fc from 'fast-check';
import type { TidemarkError } from '@tidemark/core';
import { itRepeatedly } from '../../../../test/repeated.ts';
import type { Fault } from '../fakes/fake-cluster.ts';
import { quiet, until } from '../fakes/test-clock.ts';
import { startFixture, type Fixture } from '../fixture.ts';

const RUNS = 40;
const REJECTIONS: readonly Fault[] = ['THROTTLING_QUOTA_EXCEEDED'];
const FAULTS: readonly Fault[] = [
  ...REJECTIONS,
  'NOT_ENOUGH_REPLICAS',
  'NOT_LEADER_OR_FOLLOWER',
  'store-and-cut',
  'cut',
];
/** A record may fail this much before its deadline, or after it. */
const SLACK_MS = 21;

const steps = fc.array(
  fc.record({
    timeoutsMs: fc.array(fc.constantFrom(10, 40, 100, 300, 1e9, 1e9), { maxLength: 10 }),
    cancelled: fc.nat(30),
    /** Each of these earlier calls, counted from the end, gets another record. */
    continued: fc.array(fc.integer({ min: 1, max: 10 }), { maxLength: 6 }),
    holdsResponses: fc.boolean(),
    waitMs: fc.constantFrom(1, 1, 15, 60),
  }),
  { minLength: 5, maxLength: 20 },
);
const scenarios = (faults: readonly Fault[]) =>
  fc.record({
    steps,
    faults: fc.array(fc.oneof(fc.constant<Fault>('store'), fc.constantFrom(...faults)), { minLength: 15 }),
    memoryBytes: fc.constantFrom(1_024, 1_000_000),
    maxRecords: fc.constantFrom(4, Infinity, Infinity),
    isolatesTopics: fc.boolean(),
  });
type Scenario = ReturnType<typeof scenarios> extends fc.Arbitrary<infer T> ? T : never;

interface Sent {
  readonly deadlineMs: number;
  /** The records of one call share this controller and their deadline. */
  readonly stop: AbortController;
  outcome?: { readonly atMs: number; readonly offset?: number; readonly error?: TidemarkError };
}

/** Returns when every record has an outcome. The value of a record is its index. */
async function play(fixture: Fixture, scenario: Scenario): Promise<Sent[]> {
  const { cluster, clock } = fixture;
  cluster.addTopic('orders', 1);
  const producer = fixture.producer({
    config: {
      'linger.ms': 0,
      'batch.size': 150,
      'buffer.memory': scenario.memoryBytes,
      'retry.backoff.ms': 30,
      'retry.backoff.max.ms': 30,
    },
    isolatesTopics: scenario.isolatesTopics,
  });
  await producer.send({ topic: 'orders', value: '-1' });
  clock.hurryMs = 0;
  cluster.onProduce = ({ attempt, recordCount, producerId, producerEpoch, baseSequence }) => {
    // A leader never reports a batch that it has stored as too large.
    const state = cluster.partition('orders').producers.get(producerId);
    const isStored = state?.epoch === producerEpoch && baseSequence < state.nextSequence;
    if (recordCount > scenario.maxRecords && !isStored) return 'MESSAGE_TOO_LARGE';
    return scenario.faults[attempt - 2] ?? 'store';
  };
  const sent: Sent[] = [];
  for (const { timeoutsMs, continued, cancelled, holdsResponses, waitMs } of scenario.steps) {
    cluster.holdResponses = holdsResponses;
    if (!holdsResponses) cluster.releaseResponses();
    const nowMs = clock.monotonicMs();
    const calls = [
      ...continued
        .flatMap((back) => sent.at(-back) ?? [])
        .filter(({ deadlineMs, stop }) => deadlineMs > nowMs && !stop.signal.aborted),
      ...timeoutsMs.map((timeoutMs) => ({ deadlineMs: nowMs + timeoutMs, stop: new AbortController() })),
    ];
    for (const { deadlineMs, stop } of calls) {
      const record: Sent = { deadlineMs, stop };
      producer
        .sendUntil({ topic: 'orders', value: `${sent.length}` }, record.deadlineMs, record.stop.signal)
        .then(
          ({ offset }) => (record.outcome = { atMs: clock.monotonicMs(), offset }),
          (error: unknown) => (record.outcome = { atMs: clock.monotonicMs(), error: error as TidemarkError }),
        );
      sent.push(record);
    }
    sent.at(-cancelled)?.stop.abort();
    producer.dropCancelled();
    await quiet(5);
    clock.advance(waitMs);
    await quiet(5);
    const late = sent.filter((each) => !each.outcome && each.deadlineMs + SLACK_MS < clock.monotonicMs());
    // A record that waits for memory fails only when it is first in line.
    if (producer.metrics.recordsWaiting === 0)
      expect(late.length, 'records that wait beyond their deadlines').to.equal(0);
  }
  cluster.holdResponses = false;
  cluster.releaseResponses();
  await until(() => {
    if (producer.metrics.requestsInFlight === 0) clock.advance(10);
    return producer.metrics.bufferedBytes === 0 && sent.every(({ outcome }) => outcome !== undefined);
  });
  return sent;
}

async function check(scenario: Scenario): Promise<Sent[]> {
  const fixture = await startFixture();
  try {
    const sent = await play(fixture, scenario);
    const stored = fixture.cluster.partition('orders').values().map(Number);
    expect(stored).to.deep.equal([...new Set(stored)].sort((a, b) => a - b));
    for (const [value, { outcome }] of sent.entries()) {
      const { offset, error } = outcome!;
      if (error === undefined) expect(stored[offset!]).to.equal(value);
      else if (REJECTIONS.includes(error.error)) expect(stored).not.to.include(value);
    }
    // Only such producers serve calls. Others can refuse a record for lack of memory, and take the next one.
    for (const [value, { stop }] of scenario.isolatesTopics ? sent.entries() : []) {
      const earlier = sent.findLastIndex((each, at) => at < value && each.stop === stop);
      if (earlier >= 0 && stored.includes(value)) expect(stored, `the call of ${value}`).to.include(earlier);
    }
    return sent;
  } finally {
    await fixture.stop();
  }
}

describe('records with random deadlines, cancellations and faults', () => {
  itRepeatedly(
    'are stored at most once, in order, without a gap in a call, and where their receipts say',
    RUNS,
    (numRuns) =>
      fc.assert(
        fc.asyncProperty(scenarios(FAULTS), async (scenario) => {
          await check(scenario);
        }),
        { numRuns, endOnFailure: true },
      ),
  );

  itRepeatedly('do not fail because of other records, if the leader only rejects batches', RUNS, (numRuns) =>
    fc.assert(
      fc.asyncProperty(scenarios(REJECTIONS), async (scenario) => {
        for (const { outcome, deadlineMs, stop } of await check({ ...scenario, memoryBytes: 1_000_000 })) {
          if (outcome!.error === undefined || stop.signal.aborted) continue;
          expect(outcome!.atMs, outcome!.error.message).to.be.at.least(deadlineMs - SLACK_MS);
        }
      }),
      { numRuns, endOnFailure: true },
    ),
  );
});
