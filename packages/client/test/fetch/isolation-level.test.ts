import { expect } from 'chai';
import { stringDeserializer, type Consumer } from '@tidemark/client';
import type { ProducerEpoch, ProducerId } from '@tidemark/core';
import { BatchBuilder, buildEndTxnBatch, type ControlRecordType } from '@tidemark/record';
import type { FakePartition } from '../fakes/fake-cluster.ts';
import { startFixture, type Fixture } from '../fixture.ts';

function written(value: string, producerId: number): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 64 });
  builder.append(1_000, null, Buffer.from(value));
  return builder.build({ producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true }).slice();
}

const marker = (type: ControlRecordType, producerId: number): Uint8Array =>
  buildEndTxnBatch({
    type,
    coordinatorEpoch: 0,
    timestampMs: 1_000,
    producerId: producerId as ProducerId,
    producerEpoch: 1 as ProducerEpoch,
  });

describe('isolation.level', () => {
  let fixture: Fixture;
  let log: FakePartition;
  const at = { topic: 'orders', partition: 0 };
  before(async () => {
    fixture = await startFixture();
    log = fixture.cluster.addTopic('orders', 1).partitions[0]!;
    const batches = [
      written('a', 1),
      written('b', 2),
      marker('abort', 1),
      written('c', 1),
      marker('commit', 2),
    ];
    for (const batch of [...batches, marker('commit', 1), written('d', 3), marker('abort', 3)])
      log.place(batch);
    log.aborted.push(
      { producerId: 1, firstOffset: 0, lastOffset: 2 },
      { producerId: 3, firstOffset: 6, lastOffset: 7 },
    );
  });
  after(() => fixture.stop());

  const readAll = async (isolationLevel: 'read_committed' | 'read_uncommitted', position = 0) => {
    const consumer: Consumer<Uint8Array, string> = fixture.consumer({
      config: { 'isolation.level': isolationLevel },
      valueDeserializer: stringDeserializer,
    });
    consumer.assign([{ ...at, position }]);
    const values: (string | null)[] = [];
    for await (const batch of consumer.batches({ withEmpty: true })) {
      for (const { value } of batch) values.push(value);
      if (batch.lastOffset === 7) break;
    }
    return { values, position: await consumer.position(at) };
  };

  it('hides aborted records with read_committed, and moves past them', async () => {
    expect(await readAll('read_committed')).to.deep.equal({ values: ['b', 'c'], position: 8 });
  });

  it('recognizes an aborted transaction that began before the position', async () => {
    expect((await readAll('read_committed', 1)).values).to.deep.equal(['b', 'c']);
  });

  it('returns all records by default', async () => {
    expect((await readAll('read_uncommitted')).values).to.deep.equal(['a', 'b', 'c', 'd']);
  });
});
