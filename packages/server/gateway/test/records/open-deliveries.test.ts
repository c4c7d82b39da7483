import { expect } from 'chai';
import fc from 'fast-check';
import { decodeDelivery, encodeDelivery, rangesOf } from '@tidemark/api';
import type { Clock, TopicId } from '@tidemark/core';
import type { ConsumerJoin } from '../../src/records/consumer-join.ts';
import { OpenDeliveries } from '../../src/records/open-deliveries.ts';

const TOPIC_IDS = ['AAAAAAAAAAAAAAAAAAAAAg', 'AAAAAAAAAAAAAAAAAAAAAw'] as TopicId[];
const LIMITS = { minRecords: 2, maxRecords: 10_000, maxBytes: 2 ** 30, processingTimeoutMs: 300_000 };

interface Sent {
  readonly id: Uint8Array;
  /** Each as `PARTITION:OFFSET`. */
  readonly records: readonly string[];
}

/** A consumer with three partitions of two topics. */
class Consumer {
  readonly responses: string[] = [];
  readonly sent: Sent[] = [];
  readonly positions = [0, 1, 2].map((partition) => ({
    topic: 'any',
    topicId: TOPIC_IDS[partition >> 1]!,
    partition,
    offset: 2 ** 40,
    leaderEpoch: 0,
  }));
  readonly deliveries: OpenDeliveries;

  constructor(resumes = false) {
    const outbox: ConstructorParameters<typeof OpenDeliveries>[1] = {
      send: ({ acknowledged, lost }) => {
        for (const id of (acknowledged ?? lost)!.deliveryIds!)
          this.responses.push(`${acknowledged ? 'acknowledged' : 'lost'} ${id.join()}`);
      },
    };
    const clock = { monotonicMs: () => 0 } as Clock;
    this.deliveries = new OpenDeliveries(clock, outbox, { ...LIMITS, resumes } as ConsumerJoin);
    for (const position of resumes ? [] : this.positions) this.deliveries.open(position, position.offset, []);
  }

  /** Sends one message, and returns its ID. */
  send(records: readonly { partition: number; skipped?: number; isNewEpoch?: boolean }[]): Uint8Array {
    const names = records.map(({ partition, skipped = 0, isNewEpoch = false }) => {
      const position = this.positions[partition]!;
      position.offset += skipped;
      position.leaderEpoch += Number(isNewEpoch);
      const { bytes, length } = this.deliveries.deliver(
        position,
        position,
        100 + (position.offset % 200),
        0,
      )!;
      const name = `${partition}:${position.offset++}`;
      this.sent.push({ id: bytes.slice(0, length), records: [name] });
      return name;
    });
    const id = this.deliveries.finishMessage()!;
    this.sent.push({ id, records: names });
    return id;
  }

  acknowledge(id: Uint8Array): void {
    this.deliveries.acknowledge([decodeDelivery('id', id)]);
  }

  commit(): void {
    const due = this.deliveries.ledgers.map((each) => ({
      ...each.position,
      offset: each.due()?.offset ?? 0,
    }));
    this.deliveries.onStored(due);
  }
}

describe('the open deliveries of a consumer', () => {
  const record = fc.record({
    partition: fc.nat(2),
    skipped: fc.constantFrom(0, 0, 0, 2),
    isNewEpoch: fc.constantFrom(false, false, false, true),
  });

  it('commit and confirm exactly what was acknowledged, with IDs of records and messages in any order', () => {
    const messages = fc.array(fc.array(record, { minLength: 1, maxLength: 8 }), {
      minLength: 1,
      maxLength: 5,
    });
    fc.assert(
      fc.property(messages, fc.array(fc.tuple(fc.nat(), fc.boolean()), { maxLength: 50 }), (all, steps) => {
        const consumer = new Consumer();
        const { deliveries, positions, responses } = consumer;
        for (const records of all) consumer.send(records);
        for (const { id } of consumer.sent)
          expect(encodeDelivery(decodeDelivery('id', id))).to.deep.equal(id);
        const unused = [...consumer.sent];
        const used: Sent[] = [];
        const isStored = (name: string): boolean => {
          const [partition, offset] = name.split(':').map(Number);
          return offset! < deliveries.ledger(positions[partition!]!)!.committedOffset;
        };
        const step = ([choice, commits]: readonly [number, boolean]): void => {
          const [next] = unused.splice(choice % Math.max(1, unused.length), 1);
          if (next !== undefined && used.push(next) > 0) consumer.acknowledge(next.id);
          if (commits) consumer.commit();
          const finished = new Set(used.flatMap(({ records }) => records));
          const blocked = new Set<string>();
          for (const name of consumer.sent.flatMap(({ records }) => (records.length === 1 ? records : []))) {
            if (!finished.has(name)) blocked.add(name[0]!);
            if (commits || blocked.has(name[0]!))
              expect(isStored(name), name).to.equal(!blocked.has(name[0]!));
          }
          const confirmed = used.filter(({ records }) => records.every(isStored));
          expect(responses).to.have.members(confirmed.map(({ id }) => `acknowledged ${id.join()}`));
        };
        steps.forEach(step);
        while (unused.length > 0) step([0, false]);
        step([0, true]);
        expect([deliveries.totals.heapBytes, deliveries.window.stalledSinceMs]).to.deep.equal([0, Infinity]);
      }),
    );
  });

  it('keep their invariants and free everything, whichever IDs a client makes up', () => {
    const at = { topic: 'any', topicId: TOPIC_IDS[0]!, partition: 0 };
    const range = fc.tuple(fc.nat(12), fc.nat(1), fc.nat(4)).map(([offset, leaderEpoch, more]) => ({
      ...at,
      offset,
      leaderEpoch,
      fromOffset: offset,
      heldBytes: 100,
      count: more + 1,
    }));
    const ids = fc.array(
      fc.oneof(range, fc.record({ ranges: fc.array(range, { minLength: 1, maxLength: 3 }) })),
      { maxLength: 3 },
    );
    const kind = fc.constantFrom(
      'send',
      'send',
      'acknowledge',
      'release',
      'pause',
      'commit',
      'transact',
      'truncate',
      'lose',
    );
    const steps = fc.array(fc.tuple(kind, ids, fc.nat(12)), { minLength: 5, maxLength: 30 });
    const property = fc.property(ids, ids, steps, (held, processed, all) => {
      const consumer = new Consumer(true);
      const { deliveries } = consumer;
      deliveries.addHeld(held);
      deliveries.acknowledge(processed);
      deliveries.inherit([at]);
      for (const [step, named, offset] of all) {
        const ledger = deliveries.ledger(at);
        if (ledger === undefined) {
          const kept = deliveries.earlier.contiguous(at, offset);
          deliveries.acknowledge(named);
          deliveries.open({ ...at, offset: offset + kept.length, leaderEpoch: 0 }, offset, kept);
          continue;
        }
        const position = (ledger.position = { ...ledger.position });
        const actions = {
          send: () => {
            for (; position.offset <= offset; position.offset++)
              deliveries.deliver(position, position, 100, 0);
            deliveries.finishMessage();
          },
          acknowledge: () => deliveries.acknowledge(named),
          release: () => deliveries.release(named, () => true),
          pause: () => deliveries.setPaused(ledger, ledger.runs[0]?.standing !== 'paused'),
          commit: () => consumer.commit(),
          transact: () => deliveries.onStored([{ ...at, offset }]),
          truncate: () => {
            position.offset = Math.min(position.offset, offset);
            deliveries.onTruncated(position);
          },
          lose: () => deliveries.close(at),
        };
        actions[step]();
      }
      deliveries.close(at);
      expect(deliveries.totals.heapBytes).to.equal(0);
      expect(deliveries.window.free).to.deep.equal({ records: LIMITS.maxRecords, bytes: LIMITS.maxBytes });
    });
    fc.assert(property, { numRuns: 300 });
  });

  it('keep one run for the consecutive records of a message', () => {
    const consumer = new Consumer();
    const id = consumer.send(Array.from({ length: 1_000 }, () => ({ partition: 0 })));
    expect(id.length).to.be.below(40);
    expect(consumer.deliveries.totals.heapBytes).to.be.below(20_000);
  });

  it('report a message as lost only when the rest of it is stored', () => {
    const consumer = new Consumer();
    const id = consumer.send([{ partition: 0 }, { partition: 1 }]);
    consumer.acknowledge(id);
    consumer.deliveries.close(consumer.positions[1]!);
    expect(consumer.responses).to.deep.equal([]);
    consumer.commit();
    expect(consumer.responses).to.deep.equal([`lost ${id.join()}`]);
  });

  it('do not report a held message as lost while a resumed consumer has kept some of its records', () => {
    const first = new Consumer();
    const id = first.send([{ partition: 0 }, { partition: 1 }]);
    const second = new Consumer(true);
    const [{ deliveries }, kept] = [second, first.positions[0]!];
    deliveries.addHeld([decodeDelivery('id', id)]);
    deliveries.inherit([kept]);
    deliveries.open(kept, kept.offset - 1, deliveries.earlier.list(kept));
    expect([second.responses, deliveries.totals.count]).to.deep.equal([[], 1]);
    second.acknowledge(id);
    second.commit();
    expect([second.responses, deliveries.totals.count]).to.deep.equal([[`lost ${id.join()}`], 0]);
  });

  it('respond to each ID under which a resumed consumer has acknowledged a record', () => {
    const first = new Consumer();
    const message = first.send([{ partition: 0 }, { partition: 0 }]);
    const at = first.positions[0]!;
    // The partition was lost and assigned again, so a second message had one of the records.
    first.deliveries.close(at);
    at.offset -= 1;
    first.deliveries.open(at, at.offset, []);
    const ids = [first.sent[0]!.id, message, first.send([{ partition: 0 }])];
    const second = new Consumer(true);
    const { deliveries } = second;
    for (const id of [...ids, message]) second.acknowledge(id);
    deliveries.inherit([at]);
    deliveries.open(at, at.offset - 2, deliveries.earlier.list(at));
    second.commit();
    expect(second.responses).to.have.members(ids.map((id) => `acknowledged ${id.join()}`));
    expect(deliveries.totals.heapBytes).to.equal(0);
  });

  it('count all ranges of an ID until it is answered, including committed ranges', () => {
    const consumer = new Consumer();
    consumer.send([{ partition: 0 }, { partition: 0 }]);
    const [first, second] = consumer.sent.map(({ id }) => rangesOf(decodeDelivery('id', id))[0]!);
    const committed = Array.from({ length: 10_000 }, () => ({ ...first!, offset: 0, fromOffset: 0 }));
    consumer.acknowledge(encodeDelivery({ ranges: [second!, ...committed] }));
    expect(consumer.deliveries.totals.heapBytes).to.be.above(1_000_000);
    consumer.acknowledge(consumer.sent[0]!.id);
    consumer.commit();
    expect(consumer.deliveries.totals.heapBytes).to.equal(0);
  });
});
