// Groups with priorities and a long backlog. Their stored state and their memory have limits.

import { expect } from 'chai';
import type { ShardTime } from '@tidemark/core';
import {
  mergeBatches,
  SharePartition,
  type AcknowledgeType,
  type OffsetRange,
  type ShareState,
  type SharePartitionSettings,
} from '@tidemark/queue';
import { NEW, settings } from './fixture.ts';

const READ = 1_000;

class Backlog {
  readonly #settings: SharePartitionSettings;
  readonly #size: number;
  /** Undefined for offsets without a record. */
  readonly #levelAt: (offset: number) => number | undefined;
  #partition: SharePartition;
  #stored: ShareState = NEW;
  #nowMs = 0;
  /** The largest number of batches in the stored state so far. */
  mostBatches = 0;

  constructor(
    size: number,
    levelAt: (offset: number) => number | undefined,
    changed: Partial<SharePartitionSettings> = {},
  ) {
    this.#settings = { ...settings, inspection: 'priorities', maxStoredBatches: 200, ...changed };
    this.#size = size;
    this.#levelAt = levelAt;
    this.#partition = new SharePartition(NEW, this.#settings, this.#time);
  }

  get #time(): ShardTime {
    return { nowMs: this.#nowMs, timestampMs: 1_000_000 + this.#nowMs };
  }

  /** A member gets up to 50 records and acknowledges them. Returns their offsets. */
  work(type: AcknowledgeType = 'accept'): readonly number[] {
    this.#inspect();
    const firstOffset = this.#partition.window.nextOffset;
    if (firstOffset === undefined || firstOffset >= this.#size) return [];
    const endOffset = Math.min(this.#size, firstOffset + READ);
    const batches = [{ firstOffset, lastOffset: endOffset - 1 }];
    const read = { firstOffset, endOffset, batches, maxRecords: 50, isExact: true };
    const acquired = this.#partition.acquire('a', read, this.#time);
    this.#store();
    const acknowledgements = acquired.map((range) => ({ ...range, types: [type] }));
    expect(this.#partition.acknowledge('a', acknowledgements, this.#time)).equal(undefined);
    this.#store();
    return acquired.flatMap(offsetsIn);
  }

  /** Works until no record is available. */
  workOff(type?: AcknowledgeType): readonly number[] {
    const all = [];
    for (let got = this.work(type); got.length > 0; got = this.work(type)) all.push(...got);
    return all;
  }

  pass(ms: number): void {
    this.#nowMs += ms;
    this.#partition.tick(this.#time);
  }

  changeLeader(): void {
    this.#partition = new SharePartition(this.#stored, this.#settings, this.#time);
  }

  #inspect(): void {
    for (
      let from = this.#partition.window.inspectFrom;
      from !== undefined && from < this.#size;
      from = this.#partition.window.inspectFrom
    ) {
      const endOffset = Math.min(this.#size, from + READ);
      const [offsets, levels, absent]: [number[], number[], OffsetRange[]] = [[], [], []];
      for (let at = from; at < endOffset; at++) {
        const level = this.#levelAt(at);
        if (level === undefined) absent.push({ firstOffset: at, lastOffset: at });
        else {
          offsets.push(at);
          levels.push(level);
        }
      }
      const prioritized = { offsets, levels, absent, timestampMs: 0, agingMs: Infinity };
      this.#partition.inspected(
        { inspection: 'priorities', endOffset, skipped: absent, prioritized },
        this.#time,
      );
    }
  }

  #store(): void {
    const change = this.#partition.takeChanges(this.#time);
    if (change === undefined) return;
    const { startOffset } = change;
    this.#stored = { startOffset, batches: mergeBatches(this.#stored.batches, change.batches, startOffset) };
    this.mostBatches = Math.max(this.mostBatches, this.#stored.batches.length);
  }
}

const offsetsIn = ({ firstOffset, lastOffset }: OffsetRange): number[] =>
  Array.from({ length: lastOffset + 1 - firstOffset }, (_, at) => firstOffset + at);

describe('a share partition with priorities', () => {
  it('delivers a mixed backlog in their order with a small stored state, also across changes of the leader @extended', () => {
    const levelAt = (offset: number): number => (offset * 7) % 10;
    const backlog = new Backlog(20_000, levelAt);
    const delivered = [];
    for (let round = 1, got = backlog.work(); got.length > 0; got = backlog.work(), round++) {
      delivered.push(...got);
      if (round % 57 === 0) backlog.changeLeader();
    }
    const all = offsetsIn({ firstOffset: 0, lastOffset: 19_999 });
    expect(delivered).deep.equal(all.toSorted((one, other) => levelAt(other) - levelAt(one)));
    expect(backlog.mostBatches).below(120);
  });

  it('finds an urgent record behind two million others with the same priority in a megabyte @extended', () => {
    const backlog = new Backlog(2_000_001, (offset) => (offset < 2_000_000 ? 2 : 9), {
      maxIndexBytes: 8_000_000,
    });
    expect(backlog.work()).deep.equal([2_000_000]);
  });

  it('finds an urgent record behind many transaction markers', () => {
    const backlog = new Backlog(20_001, (offset) =>
      offset === 20_000 ? 9 : offset % 2 === 0 ? 4 : undefined,
    );
    expect(backlog.work()).deep.equal([20_000]);
    expect(backlog.mostBatches).below(30);
  });

  it('limits the stored state if urgent records fail all over the backlog, and loses none @extended', () => {
    const retryDelayMs = (): number => 60_000;
    const backlog = new Backlog(20_000, (offset) => (offset % 10 === 9 ? 9 : 4), { retryDelayMs });
    backlog.workOff('fail');
    expect(backlog.mostBatches).below(400);
    backlog.pass(60_000);
    expect(new Set(backlog.workOff()).size).equal(20_000);
  });
});
