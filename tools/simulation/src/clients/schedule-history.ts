// Compares the scheduled records with the delivered ones. Each acknowledged record must be delivered once and
// not before its time, or still wait for it. The wall clocks of the brokers can be days apart, so a record is
// early only if it is early by all of them.

import { type Receipt } from '@tidemark/client';
import { type Offset, type PartitionIndex, type TopicId } from '@tidemark/core';
import { type SimHost } from '../cluster/nodes/sim-host.ts';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';

interface Scheduled {
  /** The earliest time at which the record can be due. 0: unknown. */
  earliestMs: number;
  readonly begunMs: number;
  receipt: Receipt | undefined;
  isCancelled: boolean;
  mayBeCancelled: boolean;
  isAborted: boolean;
}

const SAMPLE_MS = 50;
/**
 * The clocks of brokers run up to a tenth faster or slower, and several of them can measure a part of a
 * delay.
 */
const DRIFT = 0.25;

export class ScheduleHistory {
  readonly #world: SimWorld;
  readonly #records = new Map<string, Scheduled>();
  /** Where each delivered record was read. */
  readonly #read = new Map<string, string>();
  /** How far the wall clocks of brokers were behind and ahead of the real time so far. */
  readonly #offsets = { min: 0, max: 0 };
  cancelled = 0;

  constructor(world: SimWorld) {
    this.#world = world;
    this.#sample();
  }

  get acknowledged(): number {
    return [...this.#records.values()].filter(({ receipt }) => receipt !== undefined).length;
  }

  get delivered(): number {
    return this.#read.size;
  }

  /** Returns the value for a new record. */
  begin(number: number, delayMs: number | undefined): string {
    const value = `later/${number}`;
    const earliestMs = delayMs === undefined ? 0 : this.#world.clock.wallMs() + delayMs;
    this.#records.set(value, {
      earliestMs,
      begunMs: this.#world.clock.monotonicMs(),
      receipt: undefined,
      isCancelled: false,
      mayBeCancelled: false,
      isAborted: false,
    });
    return value;
  }

  acknowledge(value: string, receipt: Receipt): void {
    this.#records.get(value)!.receipt = receipt;
  }

  abort(value: string): void {
    this.#records.get(value)!.isAborted = true;
    this.#checkAbsent(value, 'its transaction was aborted');
  }

  move(value: string): void {
    this.#records.get(value)!.earliestMs = 0;
  }

  mayBeCancelled(value: string): void {
    this.#records.get(value)!.mayBeCancelled = true;
  }

  cancel(value: string, outcome: string): void {
    const record = this.#records.get(value)!;
    if (outcome === 'NOT_FOUND') {
      const { partition, offset } = record.receipt!;
      this.#report(
        'liveness',
        `${value} at ${partition}@${offset} was acknowledged, but cannot be cancelled`,
      );
    }
    if (outcome !== 'CANCELLED') return;
    record.isCancelled = true;
    this.cancelled += 1;
    this.#checkAbsent(value, 'it was cancelled');
  }

  read(value: string, partition: number, offset: number, timestampMs: number): void {
    const where = `${partition}@${offset}`;
    const before = this.#read.get(value);
    if (before === where) return;
    this.#read.set(value, where);
    const record = this.#records.get(value);
    if (before !== undefined || record === undefined) {
      this.#report('scheduled-twice', `${value} was read at ${before ?? 'no known place'} and ${where}`);
    } else if (record.isCancelled || record.isAborted) {
      this.#checkAbsent(value, record.isCancelled ? 'it was cancelled' : 'its transaction was aborted');
    } else if (record.earliestMs > 0) {
      this.#compareClocks();
      const driftMs = DRIFT * (this.#world.clock.monotonicMs() - record.begunMs);
      const earliestMs = Math.floor(record.earliestMs + this.#offsets.min - driftMs);
      const nowMs = this.#world.clock.wallMs() + this.#offsets.max;
      const what = `${value} was due at ${timestampMs}, at the earliest at ${earliestMs}, and read at ${nowMs}`;
      if (timestampMs < earliestMs || timestampMs > nowMs) this.#report('scheduled-early', what);
    }
    if (record?.receipt !== undefined) this.#checkBegun(value, record.receipt, where);
  }

  /**
   * A record is sent only after the coordinator has stored that it is being delivered. Otherwise, the next
   * coordinator would send it again.
   */
  #checkBegun(value: string, receipt: Receipt, where: string): void {
    const newest = this.#world.furthest()?.image.offset;
    for (const host of this.#world.hosts) {
      // Others may not know yet that they are no longer the coordinator.
      if (host.node?.image.offset !== newest || waitingAt(host, receipt) === undefined) continue;
      this.#report('scheduled-twice', `${value} was read at ${where}, but still waits for its delivery`);
    }
  }

  /** A record that is neither delivered nor waiting. */
  get missing(): string | undefined {
    for (const [value, { receipt, isCancelled, mayBeCancelled }] of this.#records) {
      if (receipt === undefined || isCancelled || mayBeCancelled || this.#read.has(value)) continue;
      if (isNotDue(this.#world, receipt)) continue;
      const { partition, offset } = receipt;
      return `the delivery of ${value} at ${partition}@${offset}`;
    }
    return undefined;
  }

  #checkAbsent(value: string, why: string): void {
    const where = this.#read.get(value);
    if (where !== undefined)
      this.#report('scheduled-twice', `${value} was read at ${where}, although ${why}`);
  }

  #compareClocks(): void {
    const { clock, hosts } = this.#world;
    const offsets = hosts
      .flatMap((host) => [host.wallMs(), host.clusterWallMs()])
      .map((ms) => ms - clock.wallMs());
    this.#offsets.min = Math.min(this.#offsets.min, ...offsets);
    this.#offsets.max = Math.max(this.#offsets.max, ...offsets);
  }

  #sample(): void {
    this.#compareClocks();
    this.#world.clock.after(SAMPLE_MS, () => this.#sample());
  }

  #report(checker: 'liveness' | 'scheduled-early' | 'scheduled-twice', what: string): void {
    this.#world.violations.report(checker, what);
  }
}

type RecordPosition = Pick<Receipt, 'offset' | 'partition' | 'topicId'>;

/**
 * Whether a scheduled record is not due yet by the clock of its coordinator, which a fault may have set back.
 */
export function isNotDue({ hosts }: SimWorld, receipt: RecordPosition): boolean {
  return hosts.some((host) => (waitingAt(host, receipt)?.dueMs ?? 0) > host.clusterWallMs());
}

/** The record, if `host` coordinates it and it still waits there. */
function waitingAt(
  host: SimHost,
  { topicId, partition, offset }: RecordPosition,
): { readonly dueMs: number } | undefined {
  const coordinator = host.node?.serving?.node.broker?.scheduleCoordinator;
  const destination = { topicId: topicId as TopicId, partition: partition as PartitionIndex };
  return offset < 0 ? undefined : coordinator?.find(destination, offset as Offset);
}
