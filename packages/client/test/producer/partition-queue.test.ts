// The order of batches in a partition. The leader checks sequences like Kafka, and responses are lost, late
// or out of order.
import { expect } from 'chai';
import fc from 'fast-check';
import { BatchBuilder } from '@tidemark/record';
import { PartitionQueue, sequenceAfter } from '../../src/producer/partition-queue.ts';
import { ProducerBatch } from '../../src/producer/producer-batch.ts';
import { FakePartition } from '../fakes/fake-cluster.ts';

const identity = { producerId: 7, producerEpoch: 0 };

function batchOf(ordinal: number, values: readonly string[]): ProducerBatch {
  const builder = new BatchBuilder({ capacityBytes: 256 });
  const batch = new ProducerBatch({
    defaultDeadlineMs: Infinity,
    topic: 't',
    partition: 0,
    ordinal,
    span: 1,
    builder,
    reservedBytes: 256,
    createdAtMs: ordinal,
  });
  for (const value of values) batch.append(0, null, Buffer.from(value), [], undefined);
  return batch;
}

const madeBy =
  (ms: number) =>
  ({ createdAtMs }: ProducerBatch): boolean =>
    createdAtMs <= ms;

function take(queue: PartitionQueue): ProducerBatch {
  const taken = queue.take(identity);
  taken.batch.seal(taken.identity, {});
  return taken.batch;
}

function fill(queue: PartitionQueue, count: number): ProducerBatch[] {
  return Array.from({ length: count }, (_, ordinal) => {
    queue.open = batchOf(ordinal, [`v${ordinal}`]);
    const batch = queue.open;
    queue.closeOpen();
    return batch;
  });
}

/** A queue whose leader knows the producer: batch 0 is stored, and the next `count` batches are waiting. */
function opened(count: number): PartitionQueue {
  const queue = new PartitionQueue('t', 0);
  fill(queue, count + 1);
  queue.stored(take(queue));
  return queue;
}

describe('PartitionQueue', () => {
  it('increases sequence numbers by the record count, and wraps after 2^31 - 1', () => {
    expect(sequenceAfter(2 ** 31 - 2, 1)).to.equal(2 ** 31 - 1);
    expect(sequenceAfter(2 ** 31 - 2, 2)).to.equal(0);
    expect(sequenceAfter(2 ** 31 - 2, 5)).to.equal(3);
  });

  it('waits for all batches in flight before it retries', () => {
    const queue = opened(4);
    const [first, second] = [take(queue), take(queue)];
    queue.reenqueue(first);
    expect(queue.next, 'the second is still in flight').to.equal(undefined);
    queue.reenqueue(second);
    expect([take(queue), take(queue), take(queue)].map(({ ordinal }) => ordinal)).to.deep.equal([1, 2, 3]);
  });

  it('adds records to a due batch until it is sent', () => {
    const queue = opened(1);
    const due = batchOf(2, ['v2']);
    queue.open = due;
    expect([queue.waiting, queue.next?.ordinal]).to.deep.equal([1, 1]);
    queue.isDue = true;
    expect([queue.waiting, queue.next?.ordinal]).to.deep.equal([2, 1]);
    take(queue);
    due.append(0, null, Buffer.from('more'), [], undefined);
    expect(take(queue).recordCount).to.equal(2);
    expect([queue.open, queue.waiting, queue.next]).to.deep.equal([undefined, 0, undefined]);

    queue.open = batchOf(3, ['v3']);
    expect(queue.next, 'the next one is not due').to.equal(undefined);
    queue.isDue = true;
    expect(queue.expire(madeBy(3)).map(({ ordinal }) => ordinal)).to.deep.equal([3]);
    expect([queue.open, queue.waiting]).to.deep.equal([undefined, 0]);
  });

  it('retries batches with their original sequence numbers', () => {
    const queue = opened(3);
    const sent = [take(queue), take(queue)];
    const before = sent.map((batch) => batch.identity);
    for (const batch of [...sent].reverse()) queue.reenqueue(batch);
    expect([take(queue), take(queue)].map((batch) => batch.identity)).to.deep.equal(before);
    expect(take(queue).identity?.baseSequence).to.equal(3);
  });

  it('allows only one batch in flight until the leader has stored one', () => {
    const queue = new PartitionQueue('t', 0);
    fill(queue, 3);
    const first = take(queue);
    expect(queue.next).to.equal(undefined);
    queue.reenqueue(first);
    expect(take(queue)).to.equal(first);
    queue.stored(first);
    take(queue);
    expect(queue.next?.ordinal).to.equal(2);
  });

  it('allows only one batch in flight again for a recreated topic', () => {
    const queue = new PartitionQueue('t', 0);
    fill(queue, 6);
    queue.goesTo('old');
    queue.stored(take(queue));
    const [first, second] = [take(queue), take(queue)];
    queue.goesTo('new');
    expect(queue.next, 'two are still in flight to the old topic').to.equal(undefined);
    queue.stored(first);
    queue.stored(second);
    const third = take(queue);
    expect([third.identity?.baseSequence, queue.next]).to.deep.equal([3, undefined]);
    queue.stored(third);
    take(queue);
    expect(queue.next?.ordinal).to.equal(5);
  });

  it('bumps the epoch and restarts at sequence 0 after a sequence error (KIP-360)', () => {
    const queue = opened(3);
    const [first, second] = [take(queue), take(queue)];
    expect(queue.resetSequence(second)).to.equal(true);
    expect(queue.resetSequence(second), 'already in progress').to.equal(false);
    queue.stored(first);
    expect(queue.next, 'the second may still be stored with the old epoch').to.equal(undefined);
    queue.reenqueue(second);
    const again = take(queue);
    expect(again).to.equal(second);
    expect(again.identity).to.deep.equal({ producerId: 7, producerEpoch: 1, baseSequence: 0 });
    queue.stored(again);
    expect(take(queue).identity).to.deep.equal({ producerId: 7, producerEpoch: 1, baseSequence: 1 });
  });

  it('needs a new producer ID when the epochs are exhausted', () => {
    const queue = new PartitionQueue('t', 0);
    fill(queue, 2);
    queue.stored(take(queue));
    queue.forgetProducerId();
    expect(queue.rejects(identity.producerId)).to.equal(true);
    expect(queue.rejects(8)).to.equal(false);
    const { identity: next } = queue.take({ producerId: 8, producerEpoch: 0 });
    expect(next).to.deep.equal({ producerId: 8, producerEpoch: 0, baseSequence: 0 });
  });

  it('skips the sequence numbers of an expired batch only if it was sent', () => {
    const unsent = new PartitionQueue('t', 0);
    fill(unsent, 3);
    unsent.stored(take(unsent));
    expect(unsent.expire(madeBy(1)).map(({ ordinal }) => ordinal)).to.deep.equal([1]);
    expect(take(unsent).identity).to.deep.equal({ producerId: 7, producerEpoch: 0, baseSequence: 1 });

    const sent = new PartitionQueue('t', 0);
    fill(sent, 3);
    sent.stored(take(sent));
    sent.reenqueue(take(sent));
    expect(sent.expire(madeBy(1)).map(({ ordinal }) => ordinal)).to.deep.equal([1]);
    expect(take(sent).identity).to.deep.equal({ producerId: 7, producerEpoch: 1, baseSequence: 0 });
  });

  it('retries batches behind an expired one with their original sequence numbers', () => {
    const queue = opened(4);
    const [first, second] = [take(queue), take(queue)];
    const { identity: before } = second;
    queue.reenqueue(second);
    queue.reenqueue(first);
    expect(queue.expire(madeBy(1))).to.deep.equal([first]);
    const again = take(queue);
    expect([again, again.identity]).to.deep.equal([second, before]);
    // The leader reports the gap. Nothing behind it was stored, so all batches start over.
    const third = take(queue);
    expect(queue.isFirstUnsettled(second)).to.equal(true);
    expect(queue.resetSequence(second)).to.equal(true);
    queue.reenqueue(second);
    queue.reenqueue(third);
    expect(take(queue).identity).to.deep.equal({ producerId: 7, producerEpoch: 1, baseSequence: 0 });
  });

  it('retries a batch that may be stored before it bumps the epoch for a rejected one', () => {
    const queue = opened(4);
    const [first, second] = [take(queue), take(queue)];
    const { identity: before } = first;
    // The leader rejects the second batch permanently. Then the connection fails, so the outcome of the first
    // batch is unknown.
    expect(queue.abandonSequence(second)).to.equal(true);
    queue.discard(second);
    queue.reenqueue(first);
    const again = take(queue);
    expect([again, again.identity]).to.deep.equal([first, before]);
    expect(queue.next, 'waits for the end of the old epoch').to.equal(undefined);
    queue.stored(again);
    expect(take(queue).identity).to.deep.equal({ producerId: 7, producerEpoch: 1, baseSequence: 0 });
  });

  // Events that affect the oldest or several batches in flight.
  const event = fc.oneof(
    { weight: 6, arbitrary: fc.constant('send' as const) },
    { weight: 4, arbitrary: fc.constant('store and answer' as const) },
    { weight: 2, arbitrary: fc.constant('answer late' as const) },
    { weight: 1, arbitrary: fc.constant('lose one' as const) },
    { weight: 1, arbitrary: fc.constant('break, requests lost' as const) },
    { weight: 1, arbitrary: fc.constant('break, answers lost' as const) },
  );

  /** Later batches overtake a stored one whose response was lost, until the leader would forget that one. */
  const OVERTAKING = [
    ...(['send', 'store and answer', 'send', 'break, answers lost'] as const),
    ...Array<'send'>(5).fill('send'),
    'lose one',
    ...Array<'store and answer'>(4).fill('store and answer'),
    ...(['send', 'send', 'lose one'] as const),
  ] as const;

  it('stores every record once and in order despite lost requests and responses', () => {
    fc.assert(
      fc.property(fc.array(event, { maxLength: 120 }), (events) => {
        const queue = new PartitionQueue('t', 0);
        const leader = new FakePartition();
        const count = 12;
        fill(queue, count - 1);
        queue.open = batchOf(count - 1, [`v${count - 1}`]);
        queue.isDue = true;
        let flying: ProducerBatch[] = [];
        const respond = (batch: ProducerBatch): void => {
          const stored = leader.append(batch.bytes);
          flying = flying.filter((other) => other !== batch);
          if (typeof stored !== 'string') queue.stored(batch);
          else {
            expect(stored).to.equal('OUT_OF_ORDER_SEQUENCE_NUMBER');
            expect(queue.isFirstUnsettled(batch), 'an earlier batch fills the gap').to.equal(false);
            queue.reenqueue(batch);
          }
        };
        const breakDown = (): void => {
          const lost = flying;
          flying = [];
          for (const batch of lost) queue.reenqueue(batch);
        };
        const step = (what: (typeof events)[number]): void => {
          switch (what) {
            case 'send':
              if (queue.next !== undefined && queue.windowUsed < 5) flying.push(take(queue));
              return;
            case 'store and answer':
              if (flying.length > 0) respond(flying[0]!);
              return;
            case 'answer late': {
              // The leader stores batches in order, but the second response arrives first.
              const [first, second] = flying;
              if (first === undefined || second === undefined) return;
              const stored = [first, second].map((batch) => leader.append(batch.bytes));
              flying = flying.slice(2);
              [second, first].forEach((batch, index) => {
                if (typeof stored[1 - index] === 'string') queue.reenqueue(batch);
                else queue.stored(batch);
              });
              return;
            }
            case 'lose one': {
              // The oldest batch gets a retriable error, so the batches behind it have a gap before them.
              const [first] = flying;
              if (first === undefined) return;
              flying = flying.slice(1);
              queue.reenqueue(first);
              return;
            }
            case 'break, answers lost':
              for (const batch of flying) leader.append(batch.bytes);
              breakDown();
              return;
            case 'break, requests lost':
              breakDown();
          }
        };
        for (const what of events) step(what);
        while (queue.waiting + queue.inFlight > 0) {
          step('store and answer');
          step('send');
        }
        expect(leader.values()).to.deep.equal(Array.from({ length: count }, (_, ordinal) => `v${ordinal}`));
      }),
      { examples: [[[...OVERTAKING]]] },
    );
  });
});

describe('a queue that replaces a dropped one', () => {
  it('uses a higher epoch, and another producer id after the last epoch', () => {
    const retired = new Map([[7, 2 ** 15 - 2]]);
    const queue = new PartitionQueue('t', 0, retired);
    fill(queue, 1);
    expect(queue.rejects(7)).to.equal(false);
    const batch = take(queue);
    expect(batch.identity).to.include({ producerEpoch: 2 ** 15 - 1, baseSequence: 0 });
    queue.stored(batch);
    queue.retire();
    const next = new PartitionQueue('t', 0, retired);
    expect([next.rejects(7), next.rejects(8)]).to.deep.equal([true, false]);
  });
});
