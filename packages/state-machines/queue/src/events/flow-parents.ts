// The unfinished parents of one queue, as its event log describes them, and which of them need not wait any longer.
//
// Contract: the caller applies the committed events in their order. What it decides depends only on them, so every leader decides the same. A dead
// child keeps its parent waiting, unless the flow says that it fails the parent. A cancelled child always makes its parent dead.
// An optional child does neither: its first outcome is its last.

import { encodeUtf8, type TopicId } from '@tidemark/core';
import type { ChildOutcome, IdentifiedJobEvent, JobEvent } from './job-event.ts';

export interface FlowParent {
  readonly id: string;
  /** Of the events that it needs, in ascending order. The first one is its `parent` event. */
  readonly eventOffsets: readonly number[];
  /** Of those events. */
  readonly sizeBytes: number;
  readonly event: Omit<JobEvent<'parent'>, 'children'>;
  /** Why it is to be dead instead of running. */
  readonly rejection: string | undefined;
}

/** An event with its place in the log. */
interface LoggedEvent extends IdentifiedJobEvent {
  readonly offset: number;
  readonly sizeBytes: number;
}

interface OpenParent extends FlowParent {
  eventOffsets: number[];
  sizeBytes: number;
  /** By child: a position in `queues`, a hash of its ID, and the marks below. */
  readonly queues: Uint16Array;
  readonly idHashes: Int32Array;
  readonly marks: Uint8Array;
  /** The number of children that have not ended. */
  openCount: number;
  rejection: string | undefined;
  isDecided: boolean;
}

const OPTIONAL = 1;
const DEAD = 2;
const ENDED = 4;
const FAILS_PARENT = 8;
const POLICY_MARKS = { wait: 0, continue: OPTIONAL, fail: FAILS_PARENT } as const;
/** A rejection becomes a header of the parent, and brokers ignore such a header above 2,048 bytes. */
const MAX_REJECTION_BYTES = 2_000;

/** The reason of a cancelled child whose queue is gone. */
export const QUEUE_DELETED = 'deleted';

export class FlowParents {
  /** By token. */
  readonly #parents = new Map<string, OpenParent>();
  /** The decided parents that `takeDecided` has not returned yet. */
  readonly #decided = new Set<OpenParent>();
  /** By event log: the parents that have children in its queue, and whose children have not all ended. */
  readonly #waitingFor = new Map<TopicId, Set<OpenParent>>();
  #sizeBytes = 0;

  /** Of the events that the parents need. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The first event that an unfinished parent needs. Infinity if there is none. */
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

  /** `token` is that of the job of the event. */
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

  /** The events that the parent has needed before the first of these offsets were copied to them. */
  renewed(token: string, offsets: readonly number[]): void {
    const parent = this.#parents.get(token);
    if (parent === undefined) return;
    const later = parent.eventOffsets.filter((offset) => offset > offsets[0]!);
    parent.eventOffsets = [...new Set([...offsets, ...later])].sort((one, other) => one - other);
  }

  /** The parent has ended. A dead one has not, because it needs the results of its children if it is resent. */
  close(token: string): void {
    const parent = this.#parents.get(token);
    if (parent === undefined) return;
    this.#parents.delete(token);
    this.#sizeBytes -= parent.sizeBytes;
    this.#decided.delete(parent);
    this.#stopWaiting(parent);
  }

  /** Returns each parent once. */
  takeDecided(): readonly FlowParent[] {
    const decided = [...this.#decided];
    this.#decided.clear();
    return decided;
  }

  /** Whether the parent has this child in the queue with the event log `logId`, and does not know this outcome yet. */
  expects(token: string, logId: TopicId, { index, id, type }: ChildOutcome): boolean {
    const parent = this.#parents.get(token);
    if (parent === undefined || index >= parent.marks.length) return false;
    const isChild =
      parent.event.queues[parent.queues[index]!]!.logId === logId && parent.idHashes[index] === hashOf(id);
    return isChild && (parent.marks[index]! & (type === 'dead' ? DEAD | ENDED : ENDED)) === 0;
  }

  /**
   * A resent job runs at once. So a parent that a dead child can fail is resent only after all its children have ended.
   * Otherwise, resending all dead jobs of a flow would run the parent without the results.
   */
  mayResend(token: string): boolean {
    const parent = this.#parents.get(token);
    return (
      parent === undefined ||
      parent.openCount === 0 ||
      parent.marks.every((marks) => (marks & FAILS_PARENT) === 0)
    );
  }

  /** The outcomes of the unfinished children in a queue that was deleted. */
  *lostWith(logId: TopicId): Generator<readonly [FlowParent, ChildOutcome[]]> {
    const result = new Uint8Array(0);
    for (const parent of this.#waitingFor.get(logId) ?? []) {
      const queue = parent.event.queues.findIndex((each) => each.logId === logId);
      const outcomes: ChildOutcome[] = [];
      for (const [index, marks] of parent.marks.entries()) {
        if (parent.queues[index] === queue && (marks & ENDED) === 0)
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
      marks: Uint8Array.from(children, ({ onFailure }) => POLICY_MARKS[onFailure]),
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
    const marks = parent.marks[index]!;
    if ((marks & ENDED) !== 0) return false;
    const hasEnded = type !== 'dead' || (marks & OPTIONAL) !== 0;
    parent.marks[index] = marks | (hasEnded ? ENDED : DEAD);
    if (!hasEnded && (marks & DEAD) !== 0) return false;
    if (hasEnded) parent.openCount -= 1;
    if (parent.openCount === 0) this.#stopWaiting(parent);
    const isLost =
      type === 'dead' ? (marks & FAILS_PARENT) !== 0 : type === 'cancelled' && (marks & OPTIONAL) === 0;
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
  // Each level of a flow adds its child in front, so the original error is at the end. A code unit takes up to 3 bytes.
  const length = Math.floor(MAX_REJECTION_BYTES / 6) - 1;
  return `${text.slice(0, length)} ... ${text.slice(-length)}`;
}

/** FNV-1a */
function hashOf(id: string): number {
  let hash = 0x81_1c_9d_c5;
  for (let at = 0; at < id.length; at++) hash = Math.imul(hash ^ id.charCodeAt(at), 0x01_00_01_93);
  return hash | 0;
}
