// Tracks the policy of each record: its delivery limit, retry delays and timeout.
//
// A job can override the settings of its queue in its record, and the caller reports the overrides when it
// inspects the record. Policies are not part of the stored state, so a new leader does not know them at
// first. Until its policy is known, a record is neither delivered nor declared out of attempts.

import { DeadlineQueue } from '@tidemark/core';
import { ACQUIRED, isTerminal, type RecordStates, type StateRun } from './record-states.ts';
import type { SharePartitionSettings } from './share-partition-settings.ts';
import { SparseOffsetMap } from './sparse-offset-map.ts';

export interface RecordPolicy extends Partial<
  Pick<SharePartitionSettings, 'deliveryLimit' | 'retryDelayMs' | 'jitter'>
> {
  /** A string that is equal for equal policies. Records with the same policy key share one policy object. */
  readonly key: string;
  /** How long a member can hold the record, however often it renews the lock, in ms. */
  readonly timeoutMs?: number;
  /** If set, the record is never delivered, and becomes a dead letter with this reason. */
  readonly rejection?: string;
}

export interface RecordsWithPolicies {
  readonly offsets: readonly number[];
  readonly policies: readonly RecordPolicy[];
}

interface SharedPolicy {
  readonly id: number;
  readonly policy: RecordPolicy;
  recordCount: number;
}

/** Estimated fixed memory of a policy, excluding its key and its list of delays. */
const POLICY_BYTES = 400;
const UNKNOWN = -1;

export class RecordPolicies {
  readonly #states: RecordStates;
  readonly #settings: () => SharePartitionSettings;
  /** Map from offset to policy ID, for the unfinished records that have their own policy. */
  readonly #ids = new SparseOffsetMap();
  readonly #byId = new Map<number, SharedPolicy>();
  readonly #byKey = new Map<string, SharedPolicy>();
  /** The deadlines at which running attempts time out, keyed by the offset of the locked record. */
  readonly #timeouts = new DeadlineQueue();
  /**
   * Offsets at or after `knownTo` whose policies are known, because the caller read them out of order for an
   * acknowledgement.
   */
  readonly #knownAhead = new Set<number>();
  #knownTo: number;
  #lastId = 0;
  #policyBytes = 0;

  constructor(states: RecordStates, settings: () => SharePartitionSettings) {
    this.#states = states;
    this.#settings = settings;
    this.#knownTo = states.start;
  }

  /** The policies of all records before this offset are known. */
  get knownTo(): number {
    return this.#settings().hasPolicies === true ? this.#knownTo : Infinity;
  }

  get sizeBytes(): number {
    return this.#ids.sizeBytes + this.#policyBytes;
  }

  get nextDeadlineMs(): number {
    return this.#timeouts.nextDeadlineMs;
  }

  isKnown(offset: number): boolean {
    return offset < this.knownTo || this.#knownAhead.has(offset);
  }

  /**
   * Returns the record's maximum number of deliveries. While its policy is unknown, the limit is Infinity, so
   * that the record cannot become a dead letter too early.
   */
  deliveryLimit(offset: number): number {
    if (!this.isKnown(offset)) return Infinity;
    return this.#policyAt(offset)?.deliveryLimit ?? this.#settings().deliveryLimit;
  }

  /** Returns the record's retry delay after this number of failures, before jitter is applied. */
  retryDelayMs(offset: number, failures: number): number {
    return (this.#policyAt(offset)?.retryDelayMs ?? this.#settings().retryDelayMs)(failures);
  }

  jitter(offset: number): number {
    return this.#policyAt(offset)?.jitter ?? this.#settings().jitter ?? 0;
  }

  /** Returns the longest prefix of the run whose records all have the same policy. */
  uniformPrefix(run: StateRun): StateRun {
    if (this.#byId.size === 0 && run.last < this.knownTo) return run;
    const id = this.#idAt(run.first);
    let { first: last } = run;
    while (last < run.last && this.#idAt(last + 1) === id) last++;
    return last === run.last ? run : { ...run, last };
  }

  /**
   * Like `RecordStates.eachRun`, but splits runs so that all records of a visited run have the same policy.
   */
  eachRun(first: number, last: number, visit: (run: StateRun) => void): void {
    this.#states.eachRun(first, last, (run) => {
      for (let rest = run; ;) {
        const part = this.uniformPrefix(rest);
        visit(part);
        if (part.last === run.last) return;
        rest = { ...run, first: part.last + 1 };
      }
    });
  }

  /**
   * Registers policies and advances `knownTo`. `found` must contain every policy before `endOffset` that was
   * not reported earlier.
   */
  addUpTo(endOffset: number, found: RecordsWithPolicies, nowMs: number): void {
    this.#add(found, nowMs);
    this.#knownTo = Math.max(this.#knownTo, endOffset);
    if (this.#knownTo >= this.#states.end) this.#knownAhead.clear();
  }

  /**
   * Registers the policies of records that the caller read out of order. An offset that is in `offsets` but
   * not in `found` uses the group's settings.
   */
  addAhead(offsets: readonly number[], found: RecordsWithPolicies, nowMs: number): void {
    this.#add(found, nowMs);
    for (const offset of offsets) if (offset >= this.#knownTo) this.#knownAhead.add(offset);
  }

  /** Begins the timeouts of records that a member has locked. */
  locked({ first, last }: Pick<StateRun, 'first' | 'last'>, nowMs: number): void {
    if (this.#byId.size === 0) return;
    for (const offset of this.#ids.offsets(first, last)) {
      const { timeoutMs } = this.#policyAt(offset)!;
      if (timeoutMs !== undefined) this.#timeouts.set(`${offset}`, nowMs + timeoutMs);
    }
  }

  /** Cancels the timeout of a locked record, because its handler has returned in time. */
  endTimeout(offset: number): void {
    this.#timeouts.set(`${offset}`, Infinity);
  }

  /** The next locked record whose timeout has passed. */
  takeTimedOut(nowMs: number): number | undefined {
    const offset = this.#timeouts.takeDue(nowMs);
    return offset === undefined ? undefined : Number(offset);
  }

  /** Called after the state of a run has changed to `state`. */
  changed({ first, last, state: before }: StateRun, state: StateRun['state']): void {
    const isUnlocked = before === ACQUIRED && state !== ACQUIRED;
    if (this.#byId.size === 0 || !(isUnlocked || isTerminal(state))) return;
    for (const offset of this.#ids.offsets(first, last)) {
      const shared = this.#byId.get(this.#ids.get(offset)!)!;
      if (isUnlocked && shared.policy.timeoutMs !== undefined) this.#timeouts.set(`${offset}`, Infinity);
      if (isTerminal(state)) this.#remove(offset, shared);
    }
  }

  #add({ offsets, policies }: RecordsWithPolicies, nowMs: number): void {
    const states = this.#states;
    for (const [at, offset] of offsets.entries()) {
      if (offset < states.start || this.#ids.get(offset) !== undefined) continue;
      const state = states.stateAt(offset);
      if (isTerminal(state)) continue;
      const shared = this.#share(policies[at]!);
      shared.recordCount += 1;
      this.#ids.set(offset, shared.id);
      // The record was locked before this leader knew its policy. The start time of an attempt is not
      // persisted, so the attempt gets its full timeout again.
      if (state === ACQUIRED) this.locked({ first: offset, last: offset }, nowMs);
    }
  }

  #share(policy: RecordPolicy): SharedPolicy {
    let shared = this.#byKey.get(policy.key);
    if (shared !== undefined) return shared;
    shared = { id: ++this.#lastId, policy, recordCount: 0 };
    this.#byKey.set(policy.key, shared);
    this.#byId.set(shared.id, shared);
    this.#policyBytes += bytesOf(policy);
    return shared;
  }

  #remove(offset: number, shared: SharedPolicy): void {
    this.#ids.take(offset);
    if (--shared.recordCount > 0) return;
    this.#byId.delete(shared.id);
    this.#byKey.delete(shared.policy.key);
    this.#policyBytes -= bytesOf(shared.policy);
  }

  #policyAt(offset: number): RecordPolicy | undefined {
    return this.#byId.size === 0 ? undefined : this.#byId.get(this.#ids.get(offset) ?? 0)?.policy;
  }

  #idAt(offset: number): number {
    return this.isKnown(offset) ? (this.#ids.get(offset) ?? 0) : UNKNOWN;
  }
}

const bytesOf = ({ key }: RecordPolicy): number => POLICY_BYTES + 5 * key.length;

/**
 * Shortens a delay by a pseudo-random fraction between 0 and `jitter`. The fraction is a hash of the offset
 * and the time, because this pure package has no source of randomness.
 */
export function withJitter(delayMs: number, jitter: number, offset: number, nowMs: number): number {
  let hash = Math.imul(offset | 0, 0x9e3779b1) ^ (nowMs | 0);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return Math.round(delayMs * (1 - (jitter * ((hash ^ (hash >>> 16)) >>> 0)) / 2 ** 32));
}
