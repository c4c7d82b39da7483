// Enforces `share.max.active.records` of one share group across its partitions. A partition leader needs one
// slot for each active record. Free slots go to the partition that has waited longest.
//
// Contract: the slot table is stored before a response is sent, so the next coordinator continues with it.
// Every request gets a response within `MAX_WAIT_MS` plus the time of one write.

import { DeadlineTimer, failure, type Clock, type Failure } from '@tidemark/core';
import { SlotTable, type SlotRequestId, type StoredSlots } from '@tidemark/queue';

export interface SlotRequest extends SlotRequestId {
  readonly groupId: string;
  /** Number of its slots that the partition keeps. It gives back the rest. */
  readonly keptCount: number;
  /**
   * Number of additional slots that the partition can use. The value -1 requests nothing, and only lowers the
   * `keptCount` of the earlier request with the same ID, which may still be waiting.
   */
  readonly wantedCount: number;
  /** How long the partition has already waited for a slot, in ms. */
  readonly waitedMs: number;
}

export interface ActiveLimiterOptions {
  readonly clock: Clock;
  /** The current limit. Undefined if the group has none, or needs no coordinator for it. */
  readonly limit: () => number | undefined;
  readonly topicExists: (topicId: string) => boolean;
  /** Resolves when the slots are committed. Undefined deletes them. */
  readonly store: (slots: StoredSlots | undefined) => Promise<Failure | undefined>;
  /** Called once, when the group has no limit any more or the limiter is closed. */
  readonly onEnd: () => void;
}

interface Waiter {
  readonly request: SlotRequest;
  readonly arrivedMs: number;
  /** Since when the partition has waited, including earlier requests. */
  readonly sinceMs: number;
  readonly respond: (grantedCount: number | Failure) => void;
}

/**
 * How long a request waits for a free slot. The number of concurrent calls between brokers is limited, so a
 * caller that needs to wait longer must send a new request.
 */
const MAX_WAIT_MS = 1_000;
/**
 * When a group gets its limit, the leaders have this time to report the records that are locked already, in
 * ms.
 */
const FIRST_REPORTS_MS = 500;

const OUTDATED = failure('FENCED_LEADER_EPOCH', 'the partition has sent a later request for slots');
const ENDED = failure('NOT_COORDINATOR', 'this broker does not grant the slots of the group any more');

export class ActiveLimiter {
  readonly #options: ActiveLimiterOptions;
  readonly #table: SlotTable;
  readonly #timer: DeadlineTimer;
  readonly #grantsFromMs: number;
  /** The waiting requests, longest wait (lowest `sinceMs`) first. */
  #waiters: Waiter[] = [];
  #hasEnded = false;

  constructor(options: ActiveLimiterOptions, stored: StoredSlots | undefined) {
    this.#options = options;
    this.#table = new SlotTable(stored?.partitions ?? []);
    this.#timer = new DeadlineTimer(options.clock, () => this.update());
    this.#grantsFromMs = options.clock.monotonicMs() + (stored === undefined ? FIRST_REPORTS_MS : 0);
  }

  /**
   * Resolves with the number of slots that the partition has in addition to `keptCount`. It can be less than
   * requested, or 0.
   */
  request(request: SlotRequest): Promise<number | Failure> {
    if (request.wantedCount < 0) {
      this.#table.lower(request, request.keptCount);
      this.update();
      return Promise.resolve(0);
    }
    if (!this.#table.request(request, request.keptCount)) return Promise.resolve(OUTDATED);
    return new Promise((respond) => {
      const arrivedMs = this.#options.clock.monotonicMs();
      const sinceMs = arrivedMs - request.waitedMs;
      const at = this.#waiters.findLastIndex((each) => each.sinceMs <= sinceMs) + 1;
      this.#waiters.splice(at, 0, { request, arrivedMs, sinceMs, respond });
      this.update();
    });
  }

  /** Call this when the limit may have changed. */
  update(): void {
    if (this.#hasEnded) return;
    const { clock, store, topicExists } = this.#options;
    const table = this.#table;
    const limit = this.#options.limit();
    if (limit === undefined) {
      // If this fails, the next coordinator deletes the slots.
      void store(undefined);
      this.close();
      return;
    }
    table.deleteMissing(topicExists);
    const nowMs = clock.monotonicMs();
    let freeCount = nowMs < this.#grantsFromMs ? 0 : Math.max(0, limit - table.takenCount);
    const responses: (readonly [Waiter, number])[] = [];
    const waiting: Waiter[] = [];
    for (const waiter of this.#waiters) {
      const { request, arrivedMs } = waiter;
      const count = Math.min(request.wantedCount, freeCount);
      if (!table.isLatest(request)) waiter.respond(OUTDATED);
      else if (count === 0 && request.wantedCount > 0 && nowMs < arrivedMs + MAX_WAIT_MS) {
        waiting.push(waiter);
        this.#timer.setAt(nowMs < this.#grantsFromMs ? this.#grantsFromMs : arrivedMs + MAX_WAIT_MS);
      } else {
        table.grant(request, count);
        freeCount -= count;
        responses.push([waiter, count]);
      }
    }
    this.#waiters = waiting;
    if (responses.length === 0) return;
    void store({ partitions: table.stored }).then((failed) => {
      for (const [{ respond }, count] of responses) respond(failed ?? count);
    });
  }

  close(): void {
    this.#hasEnded = true;
    this.#timer.cancel();
    for (const { respond } of this.#waiters.splice(0)) respond(ENDED);
    this.#options.onEnd();
  }
}
