// What consumers of many remote partitions download, compared with what they read. All sizes are the defaults
// divided by `SCALE`.

import { expect } from 'chai';
import { sleep } from '@tidemark/async';
import { isFailure, type Offset } from '@tidemark/core';
import type { FetchOutcome } from '@tidemark/replica';
import { addressOf, range, TIERED, TieredCluster } from './tiered-cluster.ts';

const SCALE = 64;
const MIB = 1_048_576 / SCALE;
const PARTITIONS = range(0, 60);
/** Of each partition. They fill 8 MiB, so that all partitions together are almost four times the cache. */
const RECORDS = 64;

type Read = Pick<FetchOutcome, 'failure' | 'nextOffset' | 'sizeBytes'> & { readonly partition: number };
/** Returns the function that gets the next response. `offsets` has the current position in each partition. */
type Protocol = (offsets: ReadonlyMap<number, number>) => () => Promise<readonly Read[]>;

describe('consumers of many remote partitions @extended', () => {
  let cluster: TieredCluster;
  let downloadedBytes = 0;

  before(async () => {
    const settings = {
      'remote.log.cache.bytes': 128 * MIB,
      'remote.log.manager.task.interval.ms': 5_000,
      'remote.log.cleanup.delay.ms': 600_000,
      'log.retention.check.interval.ms': 10_000,
    };
    cluster = await TieredCluster.start(0, settings);
    cluster.sizes = { objectBytes: 4 * MIB, blockBytes: MIB / 2 };
    const { store } = cluster;
    const connect = store.client.bind(store);
    store.client = () => {
      const client = connect();
      const get: typeof client.get = (key, position, length, into) => {
        downloadedBytes += length;
        return client.get(key, position, length, into);
      };
      return { ...client, get };
    };
    await cluster.startNode(1);
    await cluster.create({ ...TIERED, 'local.retention.ms': 5_000 }, { partitions: PARTITIONS.length });
    for (const partition of PARTITIONS)
      await cluster.produce(range(0, RECORDS), {
        address: addressOf('t', partition),
        valueBytes: MIB / 8 - 50,
      });
    await cluster.clock.advance(30_000);
    expect(cluster.partition.log.localLogStartOffset).to.equal(RECORDS);
    store.inject({ maxDelayMs: 60 });
  });

  const positionOf = ([partition, offset]: readonly [number, number]) => ({
    address: addressOf('t', partition),
    currentLeaderEpoch: undefined,
    fetchOffset: offset as Offset,
    maxBytes: MIB,
  });

  /** Always in the same order, so that the broker has to give each partition its turn. */
  const fetches: Protocol = (offsets) => async () => {
    const partitions = [...offsets].map(positionOf);
    const request = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * MIB, partitions };
    const response = await cluster.leader.replicas.fetch(request).response;
    return isFailure(response) ? expect.fail(response.message) : response.outcomes;
  };

  const stream: Protocol = (offsets) => {
    const session = cluster.leader.replicas.openFetchSession();
    session.limit({ maxBytes: MIB });
    session.grant(Infinity);
    for (const each of offsets) session.add({ ...positionOf(each), positionId: 1 });
    return async () => (await session.next())!;
  };

  /**
   * Reads the partitions to their end. `spread` is the largest distance between two of them at any time, in
   * records.
   */
  async function consume(protocol: Protocol, partitions: readonly number[], mibPerSecond: number) {
    const offsets = new Map(partitions.map((partition) => [partition, 0]));
    const next = protocol(offsets);
    const result = { bytes: 0, spread: 0 };
    while (Math.min(...offsets.values()) < RECORDS) {
      let bytes = 0;
      for (const { failure, partition, nextOffset, sizeBytes } of await next()) {
        expect(failure).to.equal(undefined);
        offsets.set(partition, nextOffset);
        bytes += sizeBytes;
      }
      result.bytes += bytes;
      result.spread = Math.max(result.spread, Math.max(...offsets.values()) - Math.min(...offsets.values()));
      await sleep(cluster.clock, Math.ceil((1_000 * bytes) / MIB / mibPerSecond));
    }
    return result;
  }

  /** The consumers share the partitions, and each has the speed. */
  async function run(protocol: Protocol, consumerCount: number, mibPerSecond: number) {
    const { clock } = cluster;
    const [beforeBytes, startMs] = [downloadedBytes, clock.monotonicMs()];
    const results = await clock.settle(
      Promise.all(
        range(0, consumerCount).map((consumer) => {
          const own = PARTITIONS.filter((partition) => partition % consumerCount === consumer);
          return consume(protocol, own, mibPerSecond);
        }),
      ),
    );
    const readBytes = results.reduce((sum, { bytes }) => sum + bytes, 0);
    return {
      ratio: (downloadedBytes - beforeBytes) / readBytes,
      mibPerSecond: (1_000 * readBytes) / MIB / (clock.monotonicMs() - startMs),
      spread: Math.max(...results.map(({ spread }) => spread)),
    };
  }

  for (const [name, protocol] of Object.entries({ fetches, 'a stream': stream })) {
    for (const [consumerCount, speed] of [
      [1, 5],
      [20, 0.5],
    ] as const) {
      it(`download little more than they read with ${name}: ${consumerCount} at ${speed} MiB/s`, async () => {
        const { ratio, mibPerSecond, spread } = await run(protocol, consumerCount, speed);
        expect(ratio).to.be.below(1.2);
        expect(mibPerSecond).to.be.above(0.8 * consumerCount * speed);
        expect(spread, 'no partition is left behind').to.be.at.most(RECORDS / 2);
      });
    }
  }
});
