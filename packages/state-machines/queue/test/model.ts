// Members that fetch and acknowledge at random, and a simple model of what each record must be. The model
// follows what the share partition returns, and fails if a result contradicts the rules.

import { expect } from 'chai';
import type { ShardTime } from '@tidemark/core';
import {
  mergeBatches,
  rewindStateChange,
  SharePartition,
  type AcknowledgeType,
  type ShareState,
  type SharePartitionSettings,
  type StateBatch,
} from '@tidemark/queue';
import { SeededPrng } from '../../raft/test/seeded-prng.ts';
import { nameOf } from './fixture.ts';
import { levelAt, ModelRules, START_MS } from './model-rules.ts';

interface ModelRecord {
  state: 'available' | 'locked' | 'waiting' | 'accepted' | 'archived' | 'dead';
  count: number;
  member: string | undefined;
  untilMs: number;
  /** The current delivery counts if the lock is lost. */
  isStarted?: boolean;
  /** A lock was lost, and no attempt has had a result since. */
  isSuspect?: boolean;
  /** The record was locked when the filter changed. */
  isExempt: boolean;
  isInspected: boolean;
  /** The record is finished, but this leader learns that only when it inspects it. */
  looksAvailable?: boolean;
  /** Infinity: never, or the record was not inspected. */
  expiresAtMs: number;
}

const MEMBERS = ['a', 'b', 'c'];
const TYPES: readonly AcknowledgeType[] = ['accept', 'fail', 'release', 'reject', 'renew', 'start', 'gap'];

export class ShareModel {
  readonly counts = {
    delivered: 0,
    redelivered: 0,
    late: 0,
    dead: 0,
    restarts: 0,
    filtered: 0,
    expired: 0,
    joined: 0,
  };
  readonly #prng: SeededPrng;
  #settings: SharePartitionSettings;
  readonly #rules: ModelRules;
  readonly #batches: { firstOffset: number; lastOffset: number }[] = [];
  readonly #present = new Set<number>();
  /** The records in the window. */
  readonly #records = new Map<number, ModelRecord>();
  #windowEnd = 0;
  #partition: SharePartition;
  #stored: ShareState = { startOffset: 0, batches: [] };
  #nowMs = 0;
  #logStart = 0;

  constructor(seed: number) {
    this.#prng = new SeededPrng(seed);
    const delayMs = this.#prng.pick([0, 100]);
    this.#rules = new ModelRules(this.#prng);
    this.#settings = {
      lockMs: 1_000,
      canRenew: true,
      deliveryLimit: this.#prng.pick([2, 5]),
      maxStoredBatches: 100_000,
      maxIndexBytes: 1e9,
      maxStateBytes: 1e9,
      maxLocks: this.#prng.pick([30, 5_000]),
      hasDeadLetters: this.#prng.below(2) === 0,
      retryDelayMs: (failures) => delayMs * failures,
    };
    this.#partition = new SharePartition(this.#stored, this.#settings, this.#time);
    this.#changeFilter();
  }

  get #time(): ShardTime {
    return { nowMs: this.#nowMs, timestampMs: START_MS + this.#nowMs };
  }

  run(steps: number): void {
    for (let step = 0; step < steps; step++) {
      this.#step();
      this.#store();
      this.#compare();
    }
  }

  /** All members accept everything. Nothing may be lost. */
  finish(): void {
    for (let round = 0; this.#partition.startOffset < this.#logEnd; round++) {
      expect(round).below(10_000);
      this.#fetch('a');
      for (const [at] of this.#heldBy('a')) this.#acknowledge('a', at, at, 'accept');
      this.#pass(1_000);
      this.#storeDeadLetters();
    }
    this.#store();
    this.#compare();
    expect(this.#records.size).equal(0);
  }

  get #logEnd(): number {
    return (this.#batches.at(-1)?.lastOffset ?? -1) + 1;
  }

  #step(): void {
    const prng = this.#prng;
    const member = prng.pick(MEMBERS);
    const dice = prng.below(100);
    if (dice < 15) this.#append();
    else if (dice < 45) this.#fetch(member);
    else if (dice < 73) this.#acknowledgeSome(member);
    else if (dice < 78) this.#acknowledgeLate(member);
    else if (dice < 80) this.#seek();
    else if (dice < 88) this.#pass(10 * prng.below(60));
    else if (dice < 90) this.#changeFilter();
    else if (dice < 93) this.#leave(member);
    else if (dice < 96) this.#storeDeadLetters();
    else if (dice < 98) this.#restart();
    else this.#deleteRecords();
  }

  /** Sometimes with a gap before the batch. */
  #append(): void {
    const firstOffset = this.#logEnd + (this.#prng.below(20) === 0 ? this.#prng.below(1_500) : 0);
    const lastOffset = firstOffset + this.#prng.below(40);
    this.#batches.push({ firstOffset, lastOffset });
    for (let at = firstOffset; at <= lastOffset; at++) this.#present.add(at);
  }

  #fetch(member: string): void {
    const partition = this.#partition;
    const firstOffset = partition.window.nextOffset;
    const locked = this.#count('locked');
    if (firstOffset === undefined) {
      expect(locked).least(this.#settings.maxLocks);
      return;
    }
    const readable = this.#batches.filter(({ lastOffset }) => lastOffset >= firstOffset);
    const batches = readable.slice(0, 1 + this.#prng.below(3));
    const endOffset = (batches.at(-1)?.lastOffset ?? firstOffset - 1) + 1;
    this.#inspect(endOffset);
    const maxRecords = 1 + this.#prng.below(60);
    const isExact = this.#prng.below(2) === 0;
    const reportsStarts = member !== 'c';
    const read = { firstOffset, endOffset, batches, maxRecords, isExact, reportsStarts };
    const acquired = partition.acquire(member, read, this.#time);
    this.#expire();
    this.#enterWindow();
    this.#rules.check(acquired, this.#records);
    let size = 0;
    for (const { firstOffset: first, lastOffset, deliveryCount } of acquired) {
      for (let at = first; at <= lastOffset; at++, size++) {
        const record = this.#records.get(at)!;
        const isRight = deliveryCount === record.count + 1 && deliveryCount <= this.#settings.deliveryLimit;
        const isWanted = record.isExempt || this.#rules.matches(at);
        if (record.state !== 'available' || !isRight || !isWanted) {
          throw new Error(`record ${at} is ${record.state} #${record.count}, delivery ${deliveryCount}`);
        }
        this.counts[deliveryCount === 1 ? 'delivered' : 'redelivered'] += 1;
        Object.assign(record, {
          state: 'locked',
          count: deliveryCount,
          member,
          untilMs: this.#nowMs + this.#settings.lockMs,
          isStarted: !reportsStarts && acquired.length === 1 && first === lastOffset,
        });
      }
    }
    if (isExact) expect(size).most(Math.min(maxRecords, this.#settings.maxLocks - locked));
  }

  /** Inspects what was read, if the group needs that, and sometimes only a part of it. */
  #inspect(readTo: number): void {
    const { inspection } = this.#settings;
    const from = this.#partition.window.inspectFrom;
    if (inspection === undefined || from === undefined || from >= readTo) return;
    const endOffset = this.#prng.below(4) === 0 ? from + 1 + this.#prng.below(readTo - from) : readTo;
    const inspected = this.#rules.inspect(from, endOffset, (at) => this.#isPresent(at));
    expect(this.#partition.inspected(inspected, this.#time)).equal(true);
    this.#enterWindow();
    for (let at = from; at < endOffset; at++) {
      const record = this.#records.get(at);
      if (record !== undefined)
        Object.assign(record, {
          isInspected: true,
          looksAvailable: false,
          expiresAtMs: this.#rules.expiresAtMs(at),
        });
    }
    for (const { firstOffset: at } of inspected.skipped) {
      const record = this.#records.get(at);
      if (record?.state === 'locked') record.isExempt = true;
      if (record?.state !== 'available' && record?.state !== 'waiting') continue;
      record.state = 'accepted';
      this.counts.filtered += 1;
    }
  }

  /** Archives expired records that no member holds. */
  #expire(): void {
    for (const record of this.#records.values()) {
      if (record.expiresAtMs > this.#nowMs) continue;
      if (record.state !== 'available' && record.state !== 'waiting') continue;
      this.counts.expired += 1;
      this.#deadLetter(record);
    }
  }

  #changeFilter(): void {
    this.#rules.changeFilter(this.#prng);
    const { inspection } = this.#rules;
    if (inspection !== this.#settings.inspection) this.#forgetInspection();
    this.#settings = { ...this.#settings, inspection };
    this.#partition.settings = this.#settings;
  }

  #forgetInspection(): void {
    for (const record of this.#records.values()) {
      record.isInspected = false;
      record.expiresAtMs = Infinity;
    }
  }

  #isPresent(at: number): boolean {
    return this.#present.has(at);
  }

  #acknowledgeSome(member: string): void {
    const held = this.#heldBy(this.#prng.below(10) === 0 ? this.#prng.pick(MEMBERS) : member);
    if (held.length === 0) return;
    const from = this.#prng.below(held.length);
    let to = from;
    const size = this.#prng.below(20);
    while (to < held.length - 1 && held[to + 1]![0] === held[to]![0] + 1 && to - from < size) to++;
    this.#acknowledge(member, held[from]![0], held[to]![0], this.#prng.pick(TYPES));
  }

  #acknowledge(member: string, firstOffset: number, lastOffset: number, type: AcknowledgeType): void {
    const acknowledgement = { firstOffset, lastOffset, types: [type] };
    const result = nameOf(this.#partition.acknowledge(member, [acknowledgement], this.#time));
    const records = Array.from({ length: lastOffset + 1 - firstOffset }, (_, at) =>
      this.#records.get(firstOffset + at)!,
    );
    const isHeld = records.every((record) => record.state === 'locked' && record.member === member);
    expect(result).equal(isHeld ? 'ok' : 'INVALID_RECORD_STATE');
    if (!isHeld) this.counts.late += 1;
    else for (const record of records) this.#apply(type, record);
  }

  /** Names an attempt of a record that no member holds. */
  #acknowledgeLate(member: string): void {
    const free = [...this.#records].filter(
      ([, { state, isSuspect }]) => state !== 'locked' && isSuspect !== undefined,
    );
    if (free.length === 0) return;
    const [at, record] = this.#prng.pick(free);
    const type = this.#prng.pick(TYPES);
    const deliveryCount = Math.max(1, record.count - 1 + this.#prng.below(4));
    const isLatest = deliveryCount === record.count || deliveryCount === record.count + 1;
    const isAvailable = record.state === 'available' && this.#partition.describe(at).state !== 'blocked';
    const counts = isAvailable && isLatest && record.isSuspect === true && type !== 'start';
    const acknowledgement = { firstOffset: at, lastOffset: at, types: [type], deliveryCount };
    expect(this.#partition.acknowledge(member, [acknowledgement], this.#time) === undefined).equal(counts);
    if (!counts) return;
    Object.assign(record, {
      state: 'locked',
      member,
      count: deliveryCount,
      isStarted: deliveryCount === record.count,
    });
    this.#apply(type, record);
  }

  #apply(type: AcknowledgeType, record: ModelRecord): void {
    const { count } = record;
    if (type === 'fail') record.isSuspect = false;
    if (type === 'accept') record.state = 'accepted';
    else if (type === 'gap') record.state = 'archived';
    else if (type === 'reject') this.#deadLetter(record);
    else if (type === 'renew') record.untilMs = this.#nowMs + this.#settings.lockMs;
    else if (type === 'start') record.isStarted = true;
    else if (type === 'release') Object.assign(record, { state: 'available', count: count - 1 });
    else if (count >= this.#settings.deliveryLimit) this.#deadLetter(record);
    else {
      const delayMs = this.#settings.retryDelayMs(count);
      record.state = delayMs === 0 ? 'available' : 'waiting';
      record.untilMs = this.#nowMs + delayMs;
    }
  }

  #deadLetter(record: ModelRecord): void {
    this.counts.dead += 1;
    record.state = this.#settings.hasDeadLetters ? 'dead' : 'archived';
  }

  #unlock(record: ModelRecord): void {
    if (record.state === 'locked') record.isSuspect = true;
    if (record.state === 'locked' && record.isStarted !== true) record.count -= 1;
    if (record.state === 'locked' && record.count >= this.#settings.deliveryLimit) this.#deadLetter(record);
    else record.state = 'available';
  }

  #pass(ms: number): void {
    this.#nowMs += ms;
    this.#partition.tick(this.#time);
    for (const record of this.#records.values()) {
      const isHeld = record.state === 'locked' || record.state === 'waiting';
      if (isHeld && record.untilMs <= this.#nowMs) this.#unlock(record);
    }
    this.#expire();
  }

  #leave(member: string): void {
    this.#partition.memberGone(member, 'lost');
    for (const [, record] of this.#heldBy(member)) this.#unlock(record);
  }

  #storeDeadLetters(): void {
    for (const { firstOffset, lastOffset } of this.#partition.takeDeadLetters()) {
      this.#partition.deadLettersStored(firstOffset, lastOffset);
      for (let at = firstOffset; at <= lastOffset; at++) {
        const record = this.#records.get(at);
        if (record?.state === 'dead') record.state = 'archived';
      }
    }
  }

  /** Another broker becomes the leader. It knows what was stored, also the locks. */
  #restart(): void {
    this.counts.restarts += 1;
    this.#forgetInspection();
    this.#partition = new SharePartition(this.#stored, this.#settings, this.#time);
    this.#partition.logStartMoved(this.#logStart);
    for (const [at, record] of this.#records) {
      if (record.state === 'locked') record.untilMs = this.#nowMs + this.#storedWaitMs(at);
      record.looksAvailable = record.state === 'accepted' && this.#storedBatch(at)?.state !== 'acknowledged';
      if (record.looksAvailable) this.counts.joined += 1;
      if (at < this.#partition.endOffset) continue;
      expect(record.count, `deliveries of forgotten record ${at}`).equal(0);
      this.#records.delete(at);
    }
    this.#windowEnd = this.#partition.endOffset;
  }

  /** A lock lasts as long again as it did when it was stored. */
  #storedWaitMs(at: number): number {
    return this.#storedBatch(at)!.lockOrDelay!.waitMs;
  }

  #storedBatch(at: number): StateBatch | undefined {
    return this.#stored.batches.find(({ firstOffset, lastOffset }) => firstOffset <= at && at <= lastOffset);
  }

  /** An operator skips some records, drops the backlog, or moves the group in either direction. */
  #seek(): void {
    const prng = this.#prng;
    const offset = this.#logStart + prng.below(this.#logEnd + 1 - this.#logStart);
    const skipFrom = prng.pick([undefined, 0, Math.min(this.#windowEnd, Math.max(0, offset - 3))]);
    const keepsLocked = prng.below(2) === 0;
    expect(this.#partition.skip({ offset, skipFrom, keepsLocked })).equal(undefined);
    this.#enterWindow();
    for (const [at, record] of this.#records) {
      const stays =
        record.state === 'dead' || record.state === 'archived' || (keepsLocked && record.state === 'locked');
      if (at >= (skipFrom ?? 0) && at < offset && !stays)
        Object.assign(record, { state: 'accepted', looksAvailable: false });
    }
    if (skipFrom !== undefined || offset >= this.#windowEnd) return;
    this.#store();
    this.#compare();
    this.#stored = rewindStateChange({ ...this.#stored, completeCount: 0 }, offset, this.#windowEnd);
    for (const at of this.#records.keys()) if (at >= offset) this.#records.delete(at);
    this.#restart();
  }

  #deleteRecords(): void {
    this.#logStart = Math.max(this.#logStart, this.#partition.startOffset + this.#prng.below(30));
    if (this.#logStart > this.#logEnd) this.#logStart = this.#logEnd;
    this.#partition.logStartMoved(this.#logStart);
    this.#enterWindow();
    for (const [at, record] of this.#records) {
      if (at < this.#logStart && record.state !== 'accepted') record.state = 'archived';
    }
  }

  /** Adds records to the model that are new in the window. */
  #enterWindow(): void {
    for (; this.#windowEnd < this.#partition.endOffset; this.#windowEnd++) {
      const at = this.#windowEnd;
      const state = this.#isPresent(at) ? 'available' : 'accepted';
      this.#records.set(at, {
        state,
        count: 0,
        member: undefined,
        untilMs: 0,
        isExempt: false,
        isInspected: false,
        expiresAtMs: Infinity,
      });
    }
  }

  #heldBy(member: string): [number, ModelRecord][] {
    return [...this.#records].filter(
      ([, { state, member: holder }]) => state === 'locked' && holder === member,
    );
  }

  #count(state: ModelRecord['state']): number {
    let count = 0;
    for (const record of this.#records.values()) if (record.state === state) count++;
    return count;
  }

  #store(): void {
    const change = this.#partition.takeChanges(this.#time);
    if (change === undefined) return;
    const { startOffset } = change;
    this.#stored = { startOffset, batches: mergeBatches(this.#stored.batches, change.batches, startOffset) };
  }

  /** Compares the partition and its stored state with the model. */
  #compare(): void {
    const { status, startOffset } = this.#partition;
    expect(status.locked).equal(this.#count('locked'));
    expect(status.waiting).equal(this.#count('waiting'));
    expect(status.dead).equal(this.#count('dead'));
    const unknown = [...this.#records].filter(
      ([at, record]) => at >= startOffset && record.looksAvailable === true,
    );
    expect(status.available + status.blocked).equal(this.#count('available') + unknown.length);
    expect(this.#stored.startOffset).equal(startOffset);
    const stored = new Map<number, string>();
    let end = startOffset;
    for (const batch of this.#stored.batches) {
      const {
        firstOffset,
        lastOffset,
        state,
        deliveryCount,
        deadLetterReason,
        acknowledgedPriority = Infinity,
      } = batch;
      if (firstOffset < end) throw new Error(`the batch at ${firstOffset} overlaps the one before it`);
      end = lastOffset + 1;
      const text =
        state === 'available'
          ? `available ${deliveryCount}`
          : deadLetterReason === undefined
            ? state
            : 'dead';
      for (let at = firstOffset; at <= lastOffset; at++) {
        stored.set(at, levelAt(at) >= acknowledgedPriority ? 'acknowledged' : text);
      }
    }
    for (const [at, { state, count }] of this.#records) {
      const expected = storedState(state, count);
      if (at < startOffset) {
        if (expected !== 'acknowledged' && expected !== 'archived') throw new Error(`record ${at} is lost`);
        this.#records.delete(at);
        continue;
      }
      const found = stored.get(at) ?? 'available 0';
      if (found === expected) continue;
      // A gap can be part of any batch that was never delivered.
      if (found === 'available 0' && this.#rules.hasPriorities && !this.#isPresent(at)) continue;
      throw new Error(`record ${at} is ${expected}, but is stored as ${stored.get(at)}`);
    }
  }
}

function storedState(state: ModelRecord['state'], count: number): string {
  if (state === 'accepted') return 'acknowledged';
  return state === 'archived' || state === 'dead' ? state : `available ${count}`;
}
