// Any number of finished records can follow an unfinished one. They count neither against the indexes nor
// against the stored state.

import { expect } from 'chai';
import {
  mergeBatches,
  SharePartition,
  type AcknowledgeType,
  type InspectedRecords,
  type ShareState,
} from '@tidemark/queue';
import { NEW, settings } from './fixture.ts';

const RECORDS = 100_000;
const READ = 1_000;
const RETRY_MS = 3_600_000;

type Rules = (offsets: number[]) => Partial<InspectedRecords>;

/** Record 0 fails and waits for its retry. The limits are enough for about 30,000 unfinished records. */
class Backlog {
  readonly delivered: number[] = [];
  inspectedCount = 0;
  readonly #rules: Rules | undefined;
  #partition: SharePartition;
  #stored: ShareState = NEW;
  #time = { nowMs: 0, timestampMs: 0 };

  constructor(rules: Rules | undefined) {
    this.#rules = rules;
    this.#partition = this.#load();
  }

  work(logEnd: number, resultOf: (offset: number) => AcknowledgeType): void {
    const partition = this.#partition;
    for (
      let at = partition.window.nextOffset;
      at !== undefined && at < logEnd;
      at = partition.window.nextOffset
    ) {
      const endOffset = Math.min(logEnd, at + READ);
      this.#inspect(endOffset);
      const batches = [{ firstOffset: at, lastOffset: endOffset - 1 }];
      const read = { firstOffset: at, endOffset, batches, maxRecords: READ, isExact: false };
      for (const range of partition.acquire('a', read, this.#time)) {
        const offsets = between(range.firstOffset, range.lastOffset + 1);
        this.delivered.push(...offsets);
        const types = offsets.map((offset) =>
          offset === 0 && range.deliveryCount === 1 ? 'fail' : resultOf(offset),
        );
        partition.acknowledge('a', [{ ...range, types }], this.#time);
      }
      const change = partition.takeChanges(this.#time);
      if (change === undefined) continue;
      const { startOffset } = change;
      this.#stored = {
        startOffset,
        batches: mergeBatches(this.#stored.batches, change.batches, startOffset),
      };
      expect(this.#stored.batches.length).below(100);
    }
  }

  changeLeader(): void {
    this.#partition = this.#load();
    this.inspectedCount = 0;
  }

  retry(): void {
    this.#time = { nowMs: RETRY_MS, timestampMs: RETRY_MS };
    this.#partition.tick(this.#time);
  }

  #load(): SharePartition {
    const limits = { maxStoredBatches: 60, maxIndexBytes: 100_000, retryDelayMs: () => RETRY_MS };
    return new SharePartition(
      this.#stored,
      { ...settings, ...limits, inspection: this.#rules && 'rules' },
      this.#time,
    );
  }

  #inspect(endOffset: number): void {
    const from = this.#partition.window.inspectFrom ?? Infinity;
    if (from >= endOffset) return;
    this.inspectedCount += endOffset - from;
    const found = this.#rules!(between(from, endOffset));
    this.#partition.inspected({ inspection: 'rules', endOffset, skipped: [], ...found }, this.#time);
  }
}

const between = (first: number, end: number): number[] =>
  Array.from({ length: end - first }, (_, at) => first + at);

const RULES: Readonly<Record<string, Rules | undefined>> = {
  'no rules': undefined,
  'an order': (offsets) => ({
    keyed: { offsets, hashes: offsets.map((at) => (at === 0 ? 1 : 2 + (at % 500))) },
  }),
  'expiring records': (offsets) => ({ expiring: { offsets, timestampsMs: offsets.map(() => 2 * RETRY_MS) } }),
  priorities: (offsets) => ({
    prioritized: {
      offsets,
      levels: offsets.map((at) => at % 2),
      absent: [],
      timestampMs: 0,
      agingMs: Infinity,
    },
  }),
};

describe('a record that waits for its retry does not stop later ones @extended', () => {
  for (const [name, rules] of Object.entries(RULES)) {
    it(`in a group with ${name}, also if some are rejected, and after a change of the leader`, () => {
      const resultOf = (offset: number): AcknowledgeType => (offset % 300 === 299 ? 'reject' : 'accept');
      const backlog = new Backlog(rules);
      backlog.work(RECORDS, resultOf);
      expect(backlog.delivered.length).equal(RECORDS);
      backlog.changeLeader();
      backlog.work(RECORDS + READ, resultOf);
      expect(backlog.delivered.length).equal(RECORDS + READ);
      expect(backlog.inspectedCount).below(10 * READ);
      backlog.retry();
      backlog.work(RECORDS + READ, resultOf);
      expect(backlog.delivered.slice(RECORDS + READ)).deep.equal([0]);
    });
  }

  it('if its key has further records now and then', () => {
    const hashOf = (at: number): number => (at % 8_000 === 0 ? 1 : 2 + (at % 500));
    const backlog = new Backlog((offsets) => ({ keyed: { offsets, hashes: offsets.map(hashOf) } }));
    backlog.work(RECORDS, () => 'accept');
    expect(backlog.delivered.length).equal(RECORDS - 12);
    backlog.retry();
    backlog.work(RECORDS, () => 'accept');
    expect(backlog.delivered.slice(-13)).deep.equal(between(0, 13).map((at) => 8_000 * at));
  });
});

describe('a wide gap behind an unfinished record @extended', () => {
  it('is inspected without memory for its offsets', () => {
    const time = { nowMs: 0, timestampMs: 0 };
    const partition = new SharePartition(NEW, { ...settings, inspection: 'priorities' }, time);
    const endOffset = 100_000_000;
    const gap = [{ firstOffset: 1, lastOffset: endOffset - 2 }];
    const prioritized = { agingMs: Infinity, offsets: [], levels: [], absent: gap, timestampMs: 0 };
    const before = process.memoryUsage().arrayBuffers;
    partition.inspected({ inspection: 'priorities', endOffset, skipped: gap, prioritized }, time);
    expect(process.memoryUsage().arrayBuffers - before).below(1_000_000);
    expect([...partition.jobs.unfinished().ranges()]).deep.equal([
      [0, 1],
      [endOffset - 1, Infinity],
    ]);
  });
});
