// What a share consumer does with the batches of a delivery.
import { expect } from 'chai';
import { stringDeserializer } from '@tidemark/client';
import type { LeaderEpoch, Offset } from '@tidemark/core';
import { rewriteBatch } from '@tidemark/record';
import { ShareDelivery } from '../../src/queue/delivery.ts';
import type { LockedRecords } from '../../src/queue/locked-records.ts';
import { batchOf } from '../batches.ts';

const range = ({ firstOffset, lastOffset }: LockedRecords): string => `${firstOffset}-${lastOffset}`;

function deliver(batches: Uint8Array, ...acquired: readonly (readonly [first: number, last: number])[]) {
  const gaps: string[] = [];
  const corrupt: string[] = [];
  const delivery = new ShareDelivery({
    locked: {
      topic: 'jobs',
      topicId: 'id',
      partition: 0,
      memberId: 'me',
      deliveryLimit: 5,
      lockMs: 30_000,
      lockedUntilMs: 30_000,
    },
    staleAtMs: Infinity,
    receivedAtMs: 0,
    brokerId: 1,
    batches,
    deserializers: { key: stringDeserializer, value: stringDeserializer },
    acquired: acquired.map(([firstOffset, lastOffset]) => ({ firstOffset, lastOffset, deliveryCount: 2 })),
    start: 'SHARE_START_RULE_REPORT',
    onGap: (records) => gaps.push(range(records)),
    onUnreadable: (records, error) => corrupt.push(`${range(records)} ${error.error}`),
  });
  const read = (): string[] => {
    const values: string[] = [];
    for (let next = delivery.next(); next !== undefined; next = delivery.next()) {
      values.push(`${next.locked.firstOffset}:${next.record.value} #${next.locked.deliveryCount}`);
    }
    return values;
  };
  return { delivery, gaps, corrupt, read };
}

const at = (baseOffset: number, values: readonly string[]): Uint8Array => {
  const batch = batchOf(values);
  rewriteBatch(batch, 0, baseOffset as Offset, 0 as LeaderEpoch);
  return batch;
};

describe('a delivery of a queue', () => {
  it('has only the records that the member has locked', () => {
    const { delivery, gaps, read } = deliver(at(5, ['a', 'b', 'c', 'd', 'e']), [6, 7], [9, 9]);
    expect(delivery.recordCount).to.equal(3);
    expect(read()).to.deep.equal(['6:b #2', '7:c #2', '9:e #2']);
    expect(delivery.recordCount).to.equal(0);
    expect(gaps).to.deep.equal([]);
  });

  it('reports offsets without a record', () => {
    const batches = Buffer.concat([at(0, ['a', 'b']), at(5, ['c'])]);
    const { gaps, read } = deliver(batches, [0, 7]);
    expect(read()).to.deep.equal(['0:a #2', '1:b #2', '5:c #2']);
    expect(gaps).to.deep.equal(['2-4', '6-7']);
  });

  it('reports the records from a corrupt batch on', () => {
    const damaged = at(2, ['c', 'd']);
    damaged[damaged.length - 1]! ^= 1;
    const { gaps, corrupt, read } = deliver(Buffer.concat([at(0, ['a', 'b']), damaged]), [0, 3]);
    expect(read()).to.deep.equal(['0:a #2', '1:b #2']);
    expect(gaps).to.deep.equal([]);
    expect(corrupt).to.deep.equal(['2-3 CORRUPT_MESSAGE']);
  });

  it('can be returned at any time', () => {
    const { delivery } = deliver(at(0, ['a', 'b', 'c', 'd']), [0, 1], [3, 3]);
    delivery.next();
    expect(delivery.takeRest().map(range)).to.deep.equal(['1-1', '3-3']);
    expect(delivery.next()).to.equal(undefined);
  });
});
