// The stored state must fit into one record of `__share_group_state`, however the records of a long window
// are finished. See also priorities.test.ts.

import { expect } from 'chai';
import {
  mergeBatches,
  SharePartition,
  type AcknowledgeType,
  type InspectedRecords,
  type StateBatch,
} from '@tidemark/queue';
import { NEW, settings } from './fixture.ts';

const RECORDS = 12_000;
/** `maxStoredBatches` is 1,000. Without a limit, each of these tests stores 6,000 batches or more. */
const MOST_BATCHES = 2_500;
const RETRY_MS = 60_000;

const all = Array.from({ length: RECORDS }, (_, offset) => offset);
const odd = all.filter((offset) => offset % 2 === 1);

/** A partition with a backlog, and a worker that acknowledges its records at once. */
class Backlog {
  readonly partition: SharePartition;
  /** Offsets in the order of their deliveries. */
  readonly delivered: number[] = [];
  mostBatches = 0;
  #stored: readonly StateBatch[] = [];
  #time = { nowMs: 0, timestampMs: 0 };

  constructor(found?: Partial<InspectedRecords>) {
    const group = { ...settings, retryDelayMs: () => RETRY_MS, inspection: found && 'rules' };
    this.partition = new SharePartition(NEW, group, this.#time);
    if (found === undefined) return;
    this.partition.inspected({ inspection: 'rules', endOffset: RECORDS, skipped: [], ...found }, this.#time);
  }

  /** Works until there is nothing to deliver. */
  work(resultOf: (offset: number) => AcknowledgeType = () => 'accept', batchSize = 100): void {
    const { partition } = this;
    for (
      let at = partition.window.nextOffset;
      at !== undefined && at < RECORDS;
      at = partition.window.nextOffset
    ) {
      const endOffset = Math.min(RECORDS, at + batchSize);
      const batches = [{ firstOffset: at, lastOffset: endOffset - 1 }];
      const read = { firstOffset: at, endOffset, batches, maxRecords: 100, isExact: false };
      for (const range of partition.acquire('a', read, this.#time)) {
        const offsets = all.slice(range.firstOffset, range.lastOffset + 1);
        this.delivered.push(...offsets);
        partition.acknowledge('a', [{ ...range, types: offsets.map(resultOf) }], this.#time);
      }
      if (this.delivered.length % 50 === 0) this.#store();
    }
    this.#store();
  }

  pass(ms: number): void {
    const nowMs = this.#time.nowMs + ms;
    this.#time = { nowMs, timestampMs: nowMs };
    this.partition.tick(this.#time);
    expect(this.partition.nextDeadlineMs).above(nowMs);
    this.#store();
  }

  #store(): void {
    const change = this.partition.takeChanges(this.#time);
    if (change !== undefined) this.#stored = mergeBatches(this.#stored, change.batches, change.startOffset);
    this.mostBatches = Math.max(this.mostBatches, this.#stored.length);
  }
}

describe('the stored state of a share partition stays small', () => {
  it('if one key waits for a retry while another one continues @extended', () => {
    const backlog = new Backlog({ keyed: { offsets: all, hashes: all.map((offset) => 1 + (offset % 2)) } });
    backlog.work((offset) => (offset === 0 ? 'fail' : 'accept'));
    expect(backlog.mostBatches).below(MOST_BATCHES);
    backlog.pass(RETRY_MS);
    backlog.work();
    expect(backlog.partition.startOffset).equal(RECORDS);
  });

  it('if every other record of a backlog expires, and none of these is delivered', () => {
    const backlog = new Backlog({ expiring: { offsets: odd, timestampsMs: odd.map(() => 1_000) } });
    backlog.pass(1_000);
    backlog.work();
    expect(backlog.mostBatches).below(MOST_BATCHES);
    expect(backlog.delivered).deep.equal(odd.map((offset) => offset - 1));
    expect(backlog.partition.startOffset).equal(RECORDS);
  });

  it('if a member gets one large batch, and every other record fails', () => {
    const backlog = new Backlog();
    backlog.work((offset) => (offset % 2 === 0 ? 'fail' : 'accept'), RECORDS);
    expect(backlog.mostBatches).below(MOST_BATCHES);
  });

  it('if all records fail, and then every other one', () => {
    const backlog = new Backlog();
    backlog.work(() => 'fail');
    backlog.pass(RETRY_MS);
    backlog.work((offset) => (offset % 2 === 0 ? 'fail' : 'accept'));
    expect(backlog.mostBatches).below(MOST_BATCHES);
    backlog.pass(RETRY_MS);
    backlog.work();
    expect(backlog.partition.startOffset).equal(RECORDS);
  });
});
