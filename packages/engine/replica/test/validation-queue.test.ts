// Produce with batches that are too large or too many for one turn of the event loop.

import { expect } from 'chai';
import { failure } from '@tidemark/core';
import {
  BatchBuilder,
  readBatchHeader,
  RECORD_ID_HEADER,
  rewriteMaxTimestamp,
  type BuildOptions,
  type RecordHeader,
} from '@tidemark/record';
import type { ProduceRequest } from '@tidemark/replica';
import { SimBatchWorker, SimClock, SimNetwork, SimPrng } from '@tidemark/simulation';
import { at, batch, codecs, from, ReplicaNode, SELF } from './replica-node.ts';

const NOW = 1_800_000_000_000;
const [SMALL, INLINE_BYTES, LARGE] = [900, 1_000, 5_000];

function packed(valueBytes: number, options: BuildOptions = {}, headers: RecordHeader[] = []): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 64 });
  builder.append(NOW, null, new Uint8Array(valueBytes), headers);
  return builder.build({ compression: 'lz4', codecs, ...options }).slice();
}

const many = (count: number, valueBytes: number) =>
  Buffer.concat(Array.from({ length: count }, () => packed(valueBytes)));

function start(node: ReplicaNode, topic: string, bytes: Uint8Array, more: Partial<ProduceRequest> = {}) {
  const partitions = [{ address: at(topic), currentLeaderEpoch: undefined, bytes }];
  return node.producePath.produce({ acks: 'all', timeoutMs: 30_000, partitions, ...more });
}

describe('the validation of costly batches', () => {
  let node: ReplicaNode;
  let worker: SimBatchWorker;
  let appended: string[];
  const traffic = { appended: (topic: string) => void appended.push(topic) };
  const send = async (topic: string, bytes: Uint8Array) =>
    (await start(node, topic, bytes, { traffic }).outcomes)[0]!;

  beforeEach(async () => {
    const clock = new SimClock({ wallMs: NOW });
    const network = new SimNetwork({ clock, prng: new SimPrng(1) });
    worker = new SimBatchWorker(clock, INLINE_BYTES);
    node = new ReplicaNode({ self: SELF, clock, network, overrides: () => ({ batchWorker: worker }) });
    appended = [];
    await node.open();
    for (const topic of ['a', 'b']) await node.createTopic(topic);
  });
  afterEach(() => node.close());

  it('appends uncompressed batches with many record IDs in separate turns, and in order', async () => {
    const withIds = (prefix: string): Uint8Array => {
      const builder = new BatchBuilder({ capacityBytes: 64 });
      for (let count = 0; count < 4_096; count++)
        builder.append(NOW, null, null, [{ key: RECORD_ID_HEADER, value: Buffer.from(`${prefix}${count}`) }]);
      return builder.build().slice();
    };
    const sent = [send('a', withIds('a')), send('b', withIds('b')), send('b', batch('last'))];
    expect(appended).deep.equal(['a']);
    const outcomes = await node.clock.settle(Promise.all(sent));
    expect(outcomes.map(({ receipt }) => receipt?.baseOffset)).deep.equal([0, 0, 4_096]);
  });

  for (const isIdempotent of [false, true]) {
    it(`keeps the order of a partition and does not delay others (idempotent: ${isIdempotent})`, async () => {
      const sendAt = (size: number, baseSequence: number) =>
        send(
          'a',
          packed(size, {
            compression: size === 0 ? 'none' : 'lz4',
            ...(isIdempotent && { producerId: 1, producerEpoch: 0, baseSequence }),
          }),
        );
      const sent = [LARGE, 0, LARGE, SMALL].map(sendAt);
      void send('b', packed(SMALL));
      expect(appended).deep.equal(['b']);
      await node.clock.advance(3);
      sent.push(sendAt(0, 4));
      const outcomes = await node.clock.settle(Promise.all(sent));
      expect(outcomes.map(({ receipt }) => receipt?.baseOffset)).deep.equal([0, 1, 2, 3, 4]);
      expect(worker.taskCount).equal(2);
    });
  }

  it('spreads many small batches over turns that partitions share', async () => {
    const sent = [send('a', Buffer.concat([batch('plain'), many(60, SMALL)])), send('b', packed(SMALL))];
    expect(appended).deep.equal([]);
    await node.clock.settle(Promise.all(sent));
    expect(appended).deep.equal(['b', 'a']);
    expect(worker.taskCount).equal(0);
  });

  it('has the same outcomes as without a worker', async () => {
    const reference = await ReplicaNode.start();
    await reference.createTopic('a');
    for (const each of [node, reference])
      await each.createTopic('keyed', { configs: { 'cleanup.policy': 'compact' } });
    for (const compression of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
      const codec = codecs[compression];
      const using = (compress: typeof codec.compress) => ({
        compression,
        codecs: { ...codecs, [compression]: { ...codec, compress } },
      });
      for (const size of [10, LARGE]) {
        const valid = packed(size, { compression });
        const cases = [
          ['a', [valid, valid], undefined],
          ['keyed', [valid], 'INVALID_RECORD'],
          [
            'a',
            [
              valid,
              packed(
                size,
                using((bytes) => codec.compress(bytes.subarray(0, -1))),
              ),
            ],
            'INVALID_RECORD',
          ],
          [
            'a',
            [
              packed(
                size,
                using((bytes) => codec.compress(bytes).subarray(0, -1)),
              ),
            ],
            'CORRUPT_MESSAGE',
          ],
          ['a', [packed(1 << 20, { compression })], 'MESSAGE_TOO_LARGE'],
        ] as const;
        for (const [topic, parts, error] of cases) {
          const run = async (on: ReplicaNode) =>
            (await on.clock.settle(start(on, topic, Buffer.concat(parts)).outcomes))[0]!.failure;
          const failed = await run(node);
          expect(failed?.error).equal(error);
          expect(failed).deep.equal(await run(reference));
        }
      }
    }
    await reference.close();
  });

  it('corrects the maximum timestamp of a large batch', async () => {
    const bytes = packed(LARGE);
    rewriteMaxTimestamp(bytes, 0, NOW - 5);
    await node.produce('a', bytes);
    const { outcomes } = await node.clock.settle(node.poll([from('a')], 0));
    expect(readBatchHeader(outcomes[0]!.parts[0]!).maxTimestamp).equal(NOW);
  });

  it('holds the memory of the request, and charges the time of the worker', async () => {
    let chargedMs = 0;
    await node.clock.settle(
      start(node, 'a', packed(LARGE), { traffic, chargeTime: (ms) => (chargedMs += ms) }).released,
    );
    expect([appended, chargedMs]).deep.equal([['a'], 3]);
  });

  it('stops when the topic is deleted', async () => {
    const topicId = await node.createTopic('c');
    const sent = send('c', many(20, LARGE));
    node.change({ type: 'removeTopic', topicId });
    expect((await node.clock.settle(sent)).failure).not.equal(undefined);
    expect(worker.taskCount).equal(1);
  });

  it('rejects a batch if the worker fails, and continues', async () => {
    worker.run = () => Promise.resolve({ result: failure('UNKNOWN_SERVER_ERROR'), workedMs: 0 });
    const outcomes = await node.clock.settle(Promise.all([send('a', packed(LARGE)), send('a', batch('x'))]));
    expect(outcomes.map((each) => each.failure?.error)).deep.equal(['UNKNOWN_SERVER_ERROR', undefined]);
  });
});
