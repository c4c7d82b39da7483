// Fetches with a filter: what is sent, what it costs, and how long polls and streams wait.

import { expect } from 'chai';
import { decodeUtf8, encodeUtf8, failure, isFailure } from '@tidemark/core';
import { BATCH_HEADER_BYTES, BatchBuilder, RecordCursor, type CompressionType } from '@tidemark/record';
import { fetchSizeBytes, type FetchOutcome, type ReaderFilter } from '@tidemark/replica';
import { SimBatchWorker, SimClock, SimNetwork, SimPrng } from '@tidemark/simulation';
import { batch, codecs, from, ReplicaNode, SELF } from './replica-node.ts';
import { readerMemory } from './reader-memory.ts';

const NOW = 1_800_000_000_000;
const INLINE_BYTES = 1_000;

function packed(compression: CompressionType, keyBytes: number, ...values: string[]): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 64 });
  for (const value of values) builder.append(NOW, new Uint8Array(keyBytes), encodeUtf8(value));
  return builder.build({ compression, codecs }).slice();
}

/** The offsets of the records and the next position, as a client that checks CRCs sees them. */
function seen({ parts }: Pick<FetchOutcome, 'parts'>): string {
  const cursor = new RecordCursor({ codecs });
  cursor.load(Buffer.concat(parts));
  const offsets = [];
  while (cursor.next()) offsets.push(cursor.offset);
  return cursor.failure?.message ?? `[${offsets.join()}] ${cursor.nextOffset}`;
}

describe('a fetch with a filter', () => {
  let node: ReplicaNode;
  let worker: SimBatchWorker;
  let filter: ReaderFilter;
  let cost: { records: number; bytes: number };

  const memory = readerMemory();
  beforeEach(async () => {
    const clock = new SimClock({ wallMs: NOW });
    const network = new SimNetwork({ clock, prng: new SimPrng(1) });
    worker = new SimBatchWorker(clock, INLINE_BYTES);
    node = new ReplicaNode({ self: SELF, clock, network, overrides: () => ({ batchWorker: worker }) });
    await node.open();
    await node.createTopic('t');
    cost = { records: 0, bytes: 0 };
    filter = {
      groupId: '',
      bindings: { matches: (record) => ++cost.records > 0 && decodeUtf8(record.value()!) === 'yes' },
      meter: { waitMs: 0, charge: (_workedMs, bytes) => void (cost.bytes += bytes) },
    };
  });
  afterEach(async () => {
    expect(memory.usedBytes).to.equal(0);
    await node.close();
  });

  async function poll(offset = 0, maxWaitMs = 0, maxBytes = 1_000_000): Promise<FetchOutcome> {
    const request = { partitions: [from('t', offset)], maxWaitMs, minBytes: 1, maxBytes, filter, memory };
    const response = await node.replicas.fetch(request).response;
    if (isFailure(response)) throw new Error(response.message);
    memory.release(fetchSizeBytes(response.outcomes));
    return response.outcomes[0]!;
  }

  for (const compression of ['none', 'lz4'] as const) {
    for (const keyBytes of [10, INLINE_BYTES]) {
      it(`returns only matching records (${compression}, keys of ${keyBytes} bytes)`, async () => {
        for (const values of ['yes yes', 'no no', 'no yes no', 'no', 'no'])
          await node.produce('t', packed(compression, keyBytes, ...values.split(' ')));
        const [stored] = (await node.clock.settle(node.poll([from('t')], 0))).outcomes;
        const { taskCount } = worker;
        const outcome = await node.clock.settle(poll());
        expect(seen(outcome)).to.equal('[0,1,5] 9');
        const [whole, , empty] = outcome.parts;
        expect(Buffer.concat(stored!.parts).indexOf(whole!)).to.equal(0);
        expect(empty).to.have.length(BATCH_HEADER_BYTES);
        expect(cost.bytes + outcome.sizeBytes).to.equal(stored!.sizeBytes + BATCH_HEADER_BYTES);
        expect(worker.taskCount > taskCount).to.equal(keyBytes === INLINE_BYTES);
      });
    }
  }

  it('lets other work run during a long scan', async () => {
    for (let count = 0; count < 30; count++) await node.produce('t', packed('lz4', 900, 'no'));
    let scannedInTurn = 0;
    const matches = (): boolean => {
      if (cost.records++ === 0) node.clock.setTimer(0, () => (scannedInTurn = cost.records));
      return false;
    };
    filter = { ...filter, bindings: { matches } };
    expect(seen(await node.clock.settle(poll()))).to.equal('[] 30');
    expect(scannedInTurn).to.be.within(1, 5);
  });

  it('does not skip a batch that it cannot read', async () => {
    for (const bytes of [batch('yes'), batch('no'), packed('lz4', 5_000, 'yes'), batch('yes')])
      await node.produce('t', bytes);
    worker.run = () => Promise.resolve({ result: failure('UNKNOWN_SERVER_ERROR'), workedMs: 0 });
    expect(seen(await node.clock.settle(poll()))).to.equal('[0] 2');
    expect((await node.clock.settle(poll(2))).failure?.error).to.equal('UNKNOWN_SERVER_ERROR');
  });

  it('waits for a matching record, and scans each record once', async () => {
    const polling = poll(0, 10_000);
    for (const value of ['no', 'no', 'no', 'yes']) {
      await node.produce('t', batch(value));
      await node.clock.advance(100);
    }
    expect(seen(await polling)).to.equal('[3] 4');
    expect(cost.records).to.equal(4);
  });

  it('reports its progress after the wait, or at once in a backlog or over its quota', async () => {
    for (let count = 0; count < 3; count++) await node.produce('t', batch('no'));
    const timed = async (maxBytes?: number): Promise<string> => {
      const startedMs = node.clock.monotonicMs();
      const outcome = await node.clock.settle(poll(0, 5_000, maxBytes));
      return `${seen(outcome)} after ${Math.round((node.clock.monotonicMs() - startedMs) / 1_000)} s`;
    };
    expect(await timed()).to.equal('[] 3 after 5 s');
    expect(await timed(1)).to.equal('[] 1 after 0 s');
    filter = { ...filter, meter: { ...filter.meter, waitMs: 1 } };
    expect(await timed()).to.equal('[] 3 after 0 s');
  });

  it('sends a stream one push for many appends that do not match', async () => {
    const session = node.replicas.openFetchSession(memory);
    session.grant(1_000_000);
    session.add({ ...from('t'), positionId: 0, filter });
    const pushAfter = async (...values: string[]): Promise<string> => {
      const next = session.next();
      for (const value of values) await node.produce('t', batch(value));
      const [push] = (await node.clock.settle(next))!;
      memory.release(push!.sizeBytes);
      return seen(push!);
    };
    expect(await pushAfter('no', 'no', 'no')).to.equal('[] 3');
    expect(await pushAfter('no', 'yes')).to.equal('[4] 5');
    session.close();
  });
});
