// Readers with a backlog: every partition gets its turn, and `minBytes` causes no delay.

import { expect } from 'chai';
import { isFailure, type IsolationLevel, type PartitionIndex } from '@tidemark/core';
import { type FetchOutcome, type FetchPartition } from '@tidemark/replica';
import { ShareNode } from '../../delivery/test/share-node.ts';
import { at, batch, from, ReplicaNode } from './replica-node.ts';

const LARGE = batch('x'.repeat(1_000)).length;

/** Appends `count` batches of one record. */
async function fill(node: ReplicaNode, partition: number, count: number, valueBytes = 1_000): Promise<void> {
  for (let left = count; left > 0; left--) {
    const bytes = batch('x'.repeat(valueBytes));
    const partitions = [{ address: at('t', partition), currentLeaderEpoch: undefined, bytes }];
    await node.clock.settle(
      node.producePath.produce({ acks: 'all', timeoutMs: 30_000, partitions }).outcomes,
    );
  }
}

describe('a reader with a backlog', () => {
  let node: ReplicaNode;
  beforeEach(async () => {
    node = await ReplicaNode.start();
    await node.createTopic('t', { partitions: 3 });
  });
  afterEach(() => node.close());

  async function fetch(
    partitions: readonly FetchPartition[],
    limits: { maxBytes: number; minBytes?: number; isolationLevel?: IsolationLevel },
  ): Promise<readonly FetchOutcome[]> {
    const request = { partitions, maxWaitMs: 10_000, minBytes: 1, ...limits };
    const response = await node.clock.settle(node.replicas.fetch(request).response);
    if (isFailure(response)) throw new Error(response.message);
    return response.outcomes;
  }

  /** Each returns the bytes that partitions 0 to 2 have got in six responses. */
  const readers = {
    async 'fetches in a fixed order'(maxBytes: number, partitionMaxBytes: number): Promise<number[]> {
      const [offsets, bytes] = [new Array<number>(3).fill(0), new Array<number>(3).fill(0)];
      for (let count = 0; count < 6; count++) {
        const partitions = offsets.map((offset, index) => ({
          ...from('t', offset, index),
          maxBytes: partitionMaxBytes,
        }));
        for (const { partition, nextOffset, sizeBytes } of await fetch(partitions, { maxBytes })) {
          offsets[partition] = nextOffset;
          bytes[partition]! += sizeBytes;
        }
      }
      return bytes;
    },
    async 'a stream'(maxBytes: number, partitionMaxBytes: number): Promise<number[]> {
      const bytes = [0, 0, 0];
      const session = node.replicas.openFetchSession();
      session.limit({ maxBytes });
      session.grant(1_000_000);
      for (const index of bytes.keys()) {
        session.add({ ...from('t', 0, index), maxBytes: partitionMaxBytes, positionId: 0 });
      }
      for (let count = 0; count < 6; count++) {
        for (const { partition, sizeBytes } of (await node.clock.settle(session.next()))!) {
          bytes[partition]! += sizeBytes;
        }
      }
      session.close();
      return bytes;
    },
  };

  for (const [name, read] of Object.entries(readers)) {
    describe(`with ${name}`, () => {
      it('gets the same from each partition if one fills a response', async () => {
        for (const partition of [0, 1, 2]) await fill(node, partition, 12);
        expect(await read(2 * LARGE + 10, 2 * LARGE + 10)).deep.equal([4 * LARGE, 4 * LARGE, 4 * LARGE]);
      });

      it('gets batches above the limit of a partition while another one has small batches', async () => {
        await fill(node, 0, 30, 100);
        for (const partition of [1, 2]) await fill(node, partition, 6);
        const [small, ...large] = await read(100_000, 500);
        expect(small).above(0);
        for (const bytes of large) expect(bytes).at.least(2 * LARGE);
      });

      it('gets more of a partition with small batches than what the others leave', async () => {
        await fill(node, 0, 12);
        await fill(node, 1, 80, 100);
        expect((await read(2 * LARGE + 200, 2 * LARGE + 200))[1]).above(4 * LARGE);
      });
    });
  }

  it('gets the partition that its request names first (KIP-74)', async () => {
    for (const partition of [0, 1, 2]) await fill(node, partition, 2);
    for (const order of ['012', '012', '012', '210', '210', '102', '021', '21', '21']) {
      const partitions = order.split('').map((partition) => from('t', 0, Number(partition)));
      const served = (await fetch(partitions, { maxBytes: 1 })).filter(({ sizeBytes }) => sizeBytes > 0);
      expect(served.map(({ partition }) => String(partition))).deep.equal([order[0]]);
    }
  });

  describe('that shares positions with another reader', () => {
    /** Each call of the result fetches one batch, and returns its partition. */
    function reader(offsets: number[], rotates: boolean): () => Promise<number> {
      let order = [...offsets.keys()];
      return async () => {
        const partitions = order.map((index) => from('t', offsets[index], index));
        const outcomes = await fetch(partitions, { maxBytes: 1 });
        const { partition, nextOffset } = outcomes.find(({ sizeBytes }) => sizeBytes > 0)!;
        offsets[partition] = nextOffset;
        if (rotates) order = [...order.filter((index) => index !== partition), partition];
        return partition;
      };
    }

    beforeEach(async () => {
      for (const partition of [0, 1, 2]) await fill(node, partition, 12, 10);
    });

    for (const rotates of [true, false]) {
      const order = rotates ? 'rotating' : 'fixed';

      it(`gets each partition in turn with a ${order} order, while the other one advances`, async () => {
        const reads = [reader([4, 0, 0], rotates), reader([0, 4, 0], rotates)];
        const served = ['', ''];
        for (let count = 0; count < 9; count++) {
          for (const [at, read] of reads.entries()) served[at]! += String(await read());
        }
        expect(served).deep.equal(['012012012', '012012012']);
      });

      it(`gets each partition in turn with a ${order} order, while the other one repeats its request`, async () => {
        const read = reader([0, 0, 0], rotates);
        let served = '';
        for (let count = 0; count < 9; count++) {
          served += String(await read());
          await fetch([from('t', 0, 2), from('t', 11, 0)], { maxBytes: 1 });
        }
        expect(served).equal('012012012');
      });
    }
  });

  for (const isolationLevel of ['read_uncommitted', 'read_committed'] as const) {
    it(`does not wait for minBytes if a limit has ended the read, with ${isolationLevel}`, async () => {
      await fill(node, 0, 5);
      const startedMs = node.clock.monotonicMs();
      const minBytes = 2 * LARGE + 10;
      await fetch([{ ...from('t'), maxBytes: minBytes }, from('t', 0, 1)], {
        maxBytes: 100_000,
        minBytes,
        isolationLevel,
      });
      await fetch([from('t')], { maxBytes: minBytes, minBytes, isolationLevel });
      await fetch([from('t')], { maxBytes: LARGE, minBytes: 100_000, isolationLevel });
      expect(node.clock.monotonicMs() - startedMs).below(1_000);
      await fetch([from('t', 4)], { maxBytes: minBytes, minBytes, isolationLevel });
      expect(node.clock.monotonicMs() - startedMs, 'without a backlog').at.least(10_000);
    });
  }

  it('does not wait for minBytes at the end of a segment', async () => {
    await node.createTopic('rolled', { configs: { 'segment.bytes': '1048576' } });
    for (let count = 0; count < 3; count++) await node.produce('rolled', batch('x'.repeat(400_000)));
    await node.close();
    await node.open();
    const startedMs = node.clock.monotonicMs();
    const [outcome] = await fetch([from('rolled', 1)], { maxBytes: 1_000_000, minBytes: 700_000 });
    expect(outcome!.nextOffset).equal(2);
    expect(node.clock.monotonicMs() - startedMs).below(1_000);
  });

  it('stops waiting for minBytes when the response is full', async () => {
    const startedMs = node.clock.monotonicMs();
    const polling = node.poll([{ ...from('t'), maxBytes: 2 * LARGE }], 10_000, 100_000);
    await fill(node, 0, 3);
    await node.clock.settle(polling);
    expect(node.clock.monotonicMs() - startedMs).below(1_000);
  });
});

describe('share groups with a backlog', () => {
  it('get records of every partition if their requests alternate', async () => {
    const node = await ShareNode.start();
    const served = { g: [] as number[], h: [] as number[] };
    for (const partition of [0, 1] as PartitionIndex[]) {
      await fill(node, partition, 4);
      for (const groupId of Object.keys(served)) {
        const state = { groupId, topicId: node.topicId, partition, startOffset: 0, stateEpoch: 1 };
        await node.clock.settle(node.states.initialize(state));
      }
    }
    for (const groupId of ['g', 'h', 'g', 'h', 'g', 'h', 'g', 'h'] as const) {
      const partitions = [0, 1].flatMap((index) => {
        const leader = node.shares.find(groupId, at('t', index));
        return isFailure(leader) ? [] : [leader];
      });
      const limits = { maxWaitMs: 0, maxRecords: 1, maxBytes: 100_000, isExact: true };
      const request = { ...limits, partitions, member: 'x', endsFormerLocks: false, withMarkers: false };
      const results = await node.clock.settle(node.shares.fetch(request).response);
      served[groupId].push(results.findIndex((result) => !isFailure(result) && result.sizeBytes > 0));
    }
    await node.close();
    expect(served).deep.equal({ g: [0, 1, 0, 1], h: [0, 1, 0, 1] });
  });
});
