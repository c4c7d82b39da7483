import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import { SimClock } from '@tidemark/simulation';
import { StorageStalls } from '../src/fetch/storage-stalls.ts';

describe('a consumer with storage errors', () => {
  it('reports them once, when they have lasted at the same position', async () => {
    const clock = new SimClock();
    const reported: string[] = [];
    const stalls = new StorageStalls({ clock, onStall: ({ detail }) => reported.push(detail) });
    const partition = { name: 't-0', position: 0 };
    for (const position of [1, 1, 2, 2, 3, 3, 3, 3, 3]) {
      partition.position = position;
      stalls.failed(partition, new TidemarkError('KAFKA_STORAGE_ERROR', 'missing'));
      await clock.advance(3_000);
    }
    expect(reported).to.deep.equal(['t-0@3: missing']);
  });
});
