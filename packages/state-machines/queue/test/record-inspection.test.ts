import { expect } from 'chai';
import { SharePartition } from '@tidemark/queue';
import { NEW, settings, textOf } from './fixture.ts';

const time = { nowMs: 0, timestampMs: 0 };

describe('the inspection of records', () => {
  it('pauses while the order of keys takes too much memory, and goes on when records are finished', () => {
    const group = { ...settings, inspection: 'order', maxIndexBytes: 20_000 };
    const partition = new SharePartition(NEW, group, time);
    /** All records have the same key. */
    const inspect = (endOffset: number): void => {
      const offsets = Array.from({ length: 1_024 }, (_, at) => endOffset - 1_024 + at);
      const keyed = { offsets, hashes: offsets.map(() => 1) };
      expect(partition.inspected({ inspection: 'order', endOffset, skipped: [], keyed }, time)).equal(true);
    };
    inspect(1_024);
    expect(partition.window.inspectFrom).equal(1_024);
    inspect(2_048);
    expect(partition.window.inspectFrom).equal(undefined);
    for (let at = 0; at < 1_024; at++) {
      expect(partition.window.nextOffset).equal(at);
      const read = { firstOffset: at, endOffset: 2_048, batches: [{ firstOffset: 0, lastOffset: 2_047 }] };
      const acquired = partition.acquire('a', { ...read, maxRecords: 500, isExact: false }, time);
      expect(acquired).deep.equal([{ firstOffset: at, lastOffset: at, deliveryCount: 1 }]);
      partition.acknowledge('a', [{ firstOffset: at, lastOffset: at, types: ['accept'] }], time);
    }
    expect(partition.window.inspectFrom).equal(2_048);
  });

  it('keeps the order of a key when an earlier record is delivered again', () => {
    const batch = {
      state: 'available',
      deliveryCount: 1,
      lockOrDelay: { timestampMs: 9, waitMs: 9, member: 'a' },
    } as const;
    const state = { startOffset: 0, batches: [{ firstOffset: 1, lastOffset: 1, ...batch }] };
    const partition = new SharePartition(state, { ...settings, inspection: 'order' }, time);
    const keyed = { offsets: [0, 1, 2, 3], hashes: [1, 1, 1, 1] };
    partition.inspected({ inspection: 'order', endOffset: 4, skipped: [], keyed }, time);
    const take = (): string => {
      const read = { firstOffset: 0, endOffset: 4, batches: [{ firstOffset: 0, lastOffset: 3 }] };
      return textOf(partition.acquire('b', { ...read, maxRecords: 500, isExact: false }, time));
    };
    const say = (member: string, type: 'accept' | 'fail', offset: number): void => {
      const acknowledgement = { firstOffset: offset, lastOffset: offset, types: [type] };
      expect(partition.acknowledge(member, [acknowledgement], time)).equal(undefined);
    };
    expect(take()).equal('0-0 #1');
    say('a', 'fail', 1);
    expect(take()).equal('');
    say('b', 'accept', 0);
    expect(take()).equal('1-1 #2');
    expect(take()).equal('');
    say('b', 'accept', 1);
    expect(take()).equal('2-2 #1');
  });

  it('ignores results for settings that have changed in the meantime', () => {
    const partition = new SharePartition(NEW, { ...settings, inspection: 'before' }, time);
    partition.settings = { ...settings, inspection: 'after' };
    expect(partition.inspected({ inspection: 'before', endOffset: 5, skipped: [] }, time)).equal(false);
    expect(partition.window.inspectFrom).equal(0);
  });
});
