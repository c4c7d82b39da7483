// Tracks the unfinished parent jobs of one queue, and decides when each parent can stop waiting for its
// children.
//
// The caller applies the committed events of the queue's event log in order. Decisions depend only on these
// events, so every leader decides alike:
// - A dead child keeps its parent waiting, unless its failure policy is `fail`, which makes the parent dead.
// - A cancelled child makes its parent dead.
// - An optional child (policy `continue`) does neither. Its first outcome is final, whatever it is.

import { encodeUtf8, type TopicId } from '@tidemark/core';
import type { ChildOutcome, IdentifiedJobEvent, JobEvent } from './job-event.ts';

export interface FlowParent {
  readonly id: string;
  /**
   * Offsets in the event log of the events needed to rebuild this parent, in ascending order. The first is
   * the `parent` event.
   */
  readonly eventOffsets: readonly number[];
  /** Total size of the events at `eventOffsets`. */
  readonly sizeBytes: number;
  readonly event: Omit<JobEvent<'parent'>, 'children'>;
  /** If set, the parent must become dead with this error message instead of running. */
  readonly rejection: string | undefined;
}

/** An event with its offset and size in the event log. */
interface LoggedEvent extends IdentifiedJobEvent {
  readonly offset: number;
  readonly sizeBytes: number;
}

interface OpenParent extends FlowParent {
  eventOffsets: number[];
  sizeBytes: number;
  /**
   * This array and the next two are indexed by child. They hold the index of the child's queue in
   * `event.queues`, a hash of the child's job ID, and the child's flags (`OPTIONAL`, `DEAD`, `ENDED`,
   * `FAILS_PARENT`).
   */
  readonly queues: Uint16Array;
  readonly idHashes: Int32Array;
  readonly flags: Uint8Array;
  /** The number of children that have not ended. */
  openCount: number;
  rejection: string | undefined;
  isDecided: boolean;
}

const OPTIONAL = 1;
const DEAD = 2;
const ENDED = 4;
const FAILS_PARENT = 8;
const POLICY_FLAGS = { wait: 0, continue: OPTIONAL, fail: FAILS_PARENT } as const;
/**
 * Limits the error message of a failed parent. The message travels in a record header, which brokers ignore
 * if it exceeds 2,048 bytes.
 */
const MAX_REJECTION_BYTES = 2_000;

/** The reason of a cancelled child whose queue is gone. */
const QUEUE_DELETED = 'deleted';

export class FlowParents {
  /** Map from the token in a `parent` event, which identifies the parent, to the unfinished parent. */
  readonly #parents = new Map<string, OpenParent>();
  /** Parents that are ready to run or to become dead, and that `takeDecided` has not returned yet. */
  readonly #decided = new Set<OpenParent>();
  /** Map from the topic ID of a queue's event log to the waiting parents that have children in that queue. */
  readonly #waitingFor = new Map<TopicId, Set<OpenParent>>();
  #sizeBytes = 0;

  /** Total size of the events that the event log must retain for unfinished parents. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * The offset of the oldest event that an unfinished parent needs, or Infinity if there is no such parent.
   */
  get firstOffset(): number {
    let first = Infinity;
    for (const { eventOffsets } of this.#parents.values()) first = Math.min(first, eventOffsets[0]!);
    return first;
  }

  /** The event logs of the queues that may have unfinished children. */
  get awaitedLogs(): readonly TopicId[] {
    return [...this.#waitingFor.keys()];
  }

  get(token: string): FlowParent | undefined {
    return this.#parents.get(token);
  }

  /** The parents that need an event before this offset, in the order of the log. */
  before(offset: number): readonly FlowParent[] {
    return [...this.#parents.values()]
      .filter(({ eventOffsets }) => eventOffsets[0]! < offset)
      .sort((one, other) => one.eventOffsets[0]! - other.eventOffsets[0]!);
  }

  /** Applies one committed event. `token` identifies the parent job that the event belongs to. */
  apply(token: string, logged: LoggedEvent): void {
    const { id, event } = logged;
    const parent = this.#parents.get(token);
    if (parent === undefined) {
      if (event.type === 'parent') this.#keep(this.#open(id, event), logged);
    } else if (event.type === 'children') {
      const news = event.outcomes.filter((outcome) => this.#applyOutcome(parent, outcome));
      if (news.length > 0) this.#keep(parent, logged);
    } else if (id === parent.id && (event.type === 'completed' || event.type === 'cancelled'))
      this.close(token);
  }

  /**
   * Reports that the parent's events were copied to `offsets`, later in the event log. The parent no longer
   * needs any event before the first copy.
   */
  renewed(token: string, offsets: readonly number[]): void {
    const parent = this.#parents.get(token);
    if (parent === undefined) return;
    const later = parent.eventOffsets.filter((offset) => offset > offsets[0]!);
    parent.eventOffsets = [...new Set([...offsets, ...later])].sort((one, other) => one - other);
  }

  /**
   * Forgets a parent that has completed or was cancelled. A dead parent is not closed, because it needs the
   * results of its children if it is resent.
   */
  close(token: string): void {
    const parent = this.#parents.get(token);
    if (parent === undefined) return;
    this.#parents.delete(token);
    this.#sizeBytes -= parent.sizeBytes;
    this.#decided.delete(parent);
    this.#stopWaiting(parent);
  }

  /** Returns the parents that have become ready to run, or must become dead, since the last call. */
  takeDecided(): readonly FlowParent[] {
    const decided = [...this.#decided];
    this.#decided.clear();
    return decided;
  }

  /**
   * Whether the parent has this child in the queue with the event log `logId`, and does not know this outcome
   * yet.
   */
  expects(token: string, logId: TopicId, { index, id, type }: ChildOutcome): boolean {
    const parent = this.#parents.get(token);
    if (parent === undefined || index >= parent.flags.length) return false;
    const isChild =
      parent.event.queues[parent.queues[index]!]!.logId === logId && parent.idHashes[index] === hashOf(id);
    return isChild && (parent.flags[index]! & (type === 'dead' ? DEAD | ENDED : ENDED)) === 0;
  }

  /**
   * Whether a dead parent may be resent now. A resent job runs at once, so a parent that has a child with the
   * policy `fail` must wait until all its children have ended. Otherwise, resending all dead jobs of a flow
   * would run the parent without its children's results.
   */
  mayResend(token: string): boolean {
    const parent = this.#parents.get(token);
    return (
      parent === undefined ||
      parent.openCount === 0 ||
      parent.flags.every((flags) => (flags & FAILS_PARENT) === 0)
    );
  }

  /**
   * For the deleted queue with the event log `logId`, yields each affected parent with a `cancelled` outcome
   * for each of its unfinished children in that queue.
   */
  *lostWith(logId: TopicId): Generator<readonly [FlowParent, ChildOutcome[]]> {
    const result = new Uint8Array(0);
    for (const parent of this.#waitingFor.get(logId) ?? []) {
      const queue = parent.event.queues.findIndex((each) => each.logId === logId);
      const outcomes: ChildOutcome[] = [];
      for (const [index, flags] of parent.flags.entries()) {
        if (parent.queues[index] === queue && (flags & ENDED) === 0)
          outcomes.push({ index, id: '', type: 'cancelled', reason: QUEUE_DELETED, result });
      }
      if (outcomes.length > 0) yield [parent, outcomes];
      else this.#forget(logId, parent);
    }
  }

  #keep(parent: OpenParent, { offset, sizeBytes }: LoggedEvent): void {
    parent.eventOffsets.push(offset);
    parent.sizeBytes += sizeBytes;
    this.#sizeBytes += sizeBytes;
  }

  #open(id: string, { children, ...event }: JobEvent<'parent'>): OpenParent {
    const parent: OpenParent = {
      id,
      eventOffsets: [],
      sizeBytes: 0,
      event,
      queues: Uint16Array.from(children, ({ queue }) => queue),
      idHashes: Int32Array.from(children, (child) => hashOf(child.id)),
      flags: Uint8Array.from(children, ({ onFailure }) => POLICY_FLAGS[onFailure]),
      openCount: children.length,
      rejection: undefined,
      isDecided: false,
    };
    this.#parents.set(event.token, parent);
    for (const { logId } of event.queues)
      this.#waitingFor.set(logId, (this.#waitingFor.get(logId) ?? new Set<OpenParent>()).add(parent));
    return parent;
  }

  /** Returns whether the outcome is new. */
  #applyOutcome(parent: OpenParent, outcome: ChildOutcome): boolean {
    const { index, type } = outcome;
    const flags = parent.flags[index]!;
    if ((flags & ENDED) !== 0) return false;
    const hasEnded = type !== 'dead' || (flags & OPTIONAL) !== 0;
    parent.flags[index] = flags | (hasEnded ? ENDED : DEAD);
    if (!hasEnded && (flags & DEAD) !== 0) return false;
    if (hasEnded) parent.openCount -= 1;
    if (parent.openCount === 0) this.#stopWaiting(parent);
    const isLost =
      type === 'dead' ? (flags & FAILS_PARENT) !== 0 : type === 'cancelled' && (flags & OPTIONAL) === 0;
    if (parent.isDecided || (parent.openCount > 0 && !isLost)) return true;
    parent.isDecided = true;
    if (isLost) parent.rejection = rejectionText(parent.event.queues[parent.queues[index]!]!.name, outcome);
    this.#decided.add(parent);
    return true;
  }

  #stopWaiting(parent: OpenParent): void {
    for (const { logId } of parent.event.queues) this.#forget(logId, parent);
  }

  #forget(logId: TopicId, parent: OpenParent): void {
    const parents = this.#waitingFor.get(logId);
    if (parents?.delete(parent) === true && parents.size === 0) this.#waitingFor.delete(logId);
  }
}

function rejectionText(queue: string, { id, type, reason }: ChildOutcome): string {
  if (type === 'cancelled' && reason === QUEUE_DELETED)
    return `the queue ${queue} was deleted, or restored without its jobs, while a child of this job was unfinished`;
  const text = `its child ${id} in the queue ${queue} ${type === 'dead' ? 'is dead:' : 'was'} ${reason}`;
  if (encodeUtf8(text).length <= MAX_REJECTION_BYTES) return text;
  // Cut out the middle: each level of a flow prepends its child, so the original error is at the end. The
  // limit is divided by 6 because there are two parts, and a UTF-16 code unit takes up to 3 bytes in UTF-8.
  const length = Math.floor(MAX_REJECTION_BYTES / 6) - 1;
  return `${text.slice(0, length)} ... ${text.slice(-length)}`;
}

/** Returns the 32-bit FNV-1a hash of a job ID. */
function hashOf(id: string): number {
  let hash = 0x81_1c_9d_c5;
  for (let at = 0; at < id.length; at++) hash = Math.imul(hash ^ id.charCodeAt(at), 0x01_00_01_93);
  return hash | 0;
}
