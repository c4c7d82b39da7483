import { expect } from 'chai';
import { type Receipt } from '@tidemark/client';
import { DeliveryHistory } from '../../src/clients/delivery-history.ts';

const receipt = (partition: number, offset: number, topicId = 'first'): Receipt => ({
  topic: 'orders',
  topicId,
  partition,
  offset,
  timestampMs: 0,
  leaderEpoch: 0,
  inSyncReplicas: [],
  onDisk: true,
  duplicate: false,
});

describe('DeliveryHistory', () => {
  const found: string[] = [];
  let history: DeliveryHistory;
  const missing = (topicId: string, isReadable = true): string | undefined =>
    history.missing(
      () => topicId,
      () => isReadable,
    );

  beforeEach(() => {
    found.length = 0;
    history = new DeliveryHistory((checker) => void found.push(checker));
    history.addGroup({ name: 'billing', wants: () => true, mustRead: () => true });
  });

  it('reports an acknowledged record as missing until the group has received it', () => {
    history.acknowledge('a', receipt(0, 0));
    expect(missing('first')).to.contain('record a at orders-0@0');
    history.span('billing', 'orders-0')('a', 0);
    expect(missing('first')).to.equal(undefined);
  });

  it('ignores records of deleted topics and records that may not be read', () => {
    history.acknowledge('a', receipt(0, 0));
    expect(missing('second')).to.equal(undefined);
    expect(missing('first', false)).to.equal(undefined);
  });

  it('detects reordered records, but accepts repeated ones', () => {
    for (const [at, value] of ['a', 'b', 'c'].entries()) history.acknowledge(value, receipt(0, at));
    const repeated = history.span('billing', 'orders-0');
    for (const [value, offset] of [
      ['a', 0],
      ['b', 1],
      ['a', 0],
      ['b', 1],
      ['c', 2],
    ] as const)
      repeated(value, offset);
    history.checkOrder();
    expect(found).to.deep.equal([]);
    const swapped = history.span('billing', 'orders-0');
    swapped('b', 1);
    swapped('a', 0);
    history.checkOrder();
    expect(found).to.deep.equal(['client-order']);
  });
});
