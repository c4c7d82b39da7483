// Handles the leader's messages: appends entries, truncates conflicting ones, installs snapshots and
// acknowledges what is on disk. An acknowledged entry is truncated only if a newer leader's log conflicts
// with it.

import { invariant, type NodeId, type Offset } from '@tidemark/core';
import type { DiskWrites } from './disk-writes.ts';
import type { Entry, LogPosition } from './entry.ts';
import type { AppendRequest, AppendResponse, SnapshotRequest } from './message.ts';
import { isSameReplica, type ReplicaKey } from './replica.ts';
import type { ReplicaState } from './replica-state.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';

export class Follower {
  readonly #state: ReplicaState;
  readonly #writes: DiskWrites;
  readonly #receiver: SnapshotReceiver;

  constructor(state: ReplicaState, writes: DiskWrites) {
    this.#state = state;
    this.#writes = writes;
    this.#receiver = new SnapshotReceiver(state.options.limits.maxSnapshotBytes);
  }

  onAppend(message: AppendRequest, nowMs: number): void {
    this.#follow(message.from, nowMs);
    const { previous, entries, commitOffset } = message;
    const { log, outbox } = this.#state;
    // Every leader's log contains the committed entries, so they match even if they are only in a snapshot
    // here.
    const isCommitted = previous.endOffset < log.commitOffset;
    if (isCommitted) for (const position of [previous, ...entries]) this.#checkCommitted(position);
    if (!isCommitted && log.termAt(previous.endOffset) !== previous.term) {
      const conflict = log.endOfTerm(previous.term);
      outbox.messages.push(this.#respond(message, undefined, { previous, conflict }));
      return;
    }
    this.#take(isCommitted ? entries.filter(({ endOffset }) => endOffset > log.commitOffset) : entries);
    const sentUpTo = entries.at(-1)?.endOffset ?? previous.endOffset;
    const matchOffset = Math.max(sentUpTo, isCommitted ? log.commitOffset : 0) as Offset;
    this.#state.commitTo(Math.min(commitOffset, matchOffset) as Offset);
    if (matchOffset <= log.stableOffset) {
      outbox.messages.push(this.#respond(message, matchOffset));
      return;
    }
    this.#acknowledgeWhenWritten(this.#respond(message, matchOffset));
    // Respond to heartbeats while the disk is slow, so that the leader does not consider this follower dead.
    if (entries.length === 0) {
      outbox.messages.push(this.#respond(message, log.stableOffset));
    }
  }

  /**
   * Called when part of a large message from `peer` has arrived. The leader's heartbeats are queued behind
   * that message, so the follower treats the part as a heartbeat and responds, at most once per heartbeat
   * interval.
   *
   * The response keeps the leader from resigning. It confirms no entry and no read (offset 0, round 0),
   * because the term of the incomplete message is still unknown.
   */
  onMessageArriving(peer: NodeId, nowMs: number): void {
    const state = this.#state;
    const { leader, heardLeader } = state;
    if (leader?.nodeId !== peer || state.isLeading || heardLeader?.term !== state.term) return;
    if (nowMs - heardLeader.atMs < state.options.timing.heartbeatIntervalMs) return;
    this.#follow(leader, nowMs);
    state.outbox.messages.push(this.#respond({ from: leader, round: 0 }, 0 as Offset));
    state.isDirty = true;
  }

  /**
   * Asserts that a position in the leader's log does not conflict with an entry that is committed on this
   * replica. The assertion fails only if voters have lost entries that they acknowledged, for example after a
   * restore from copies of different age.
   */
  #checkCommitted({ endOffset, term }: LogPosition): void {
    const { log } = this.#state;
    if (endOffset > log.commitOffset) return;
    invariant((log.termAt(endOffset) ?? term) === term, 'the leader has every committed entry', {
      endOffset,
      term,
    });
  }

  #respond(
    { from: to, round }: Pick<AppendRequest, 'from' | 'round'>,
    matchOffset: Offset | undefined,
    rejection?: AppendResponse['rejection'],
  ): AppendResponse {
    const { self, term } = this.#state;
    return { type: 'appendResponse', from: self, to, term, round, matchOffset, rejection };
  }

  onSnapshot(message: SnapshotRequest, nowMs: number): void {
    this.#follow(message.from, nowMs);
    const { snapshot, voters, round } = message;
    const { log, outbox } = this.#state;
    const response = {
      ...this.#state.envelope(message.from),
      type: 'snapshotResponse',
      snapshot,
      round,
    } as const;
    // Keep a log that already contains the snapshot: entries after it may be acknowledged and must stay
    // (Raft, figure 13, step 6).
    if (snapshot.endOffset <= log.commitOffset || log.termAt(snapshot.endOffset) === snapshot.term) {
      this.#receiver.reset();
      this.#state.commitTo(snapshot.endOffset);
      const isOnDisk = snapshot.endOffset <= log.stableOffset;
      const messages = isOnDisk ? outbox.messages : outbox.messagesAfterPersist;
      messages.push({ ...response, nextPosition: undefined });
      return;
    }
    const { nextPosition, chunks } = this.#receiver.receive(message);
    if (chunks === undefined) {
      outbox.messages.push({ ...response, nextPosition });
      return;
    }
    log.restart({ endOffset: snapshot.endOffset, term: snapshot.term });
    this.#state.voters.restarted(voters, snapshot.endOffset);
    this.#writes.replaced({ snapshot, voters, chunks });
    outbox.messagesAfterPersist.push({ ...response, nextPosition: undefined });
    this.#state.options.observer?.snapshotInstalled?.(snapshot, voters);
    this.#state.votersChanged();
  }

  /**
   * Queues `response` to be sent once the pending entries are on disk. Acknowledgements are cumulative, so
   * the response replaces the previously queued one if it confirms at least as much.
   */
  #acknowledgeWhenWritten(response: AppendResponse): void {
    const { messagesAfterPersist } = this.#state.outbox;
    const last = messagesAfterPersist.at(-1);
    const isCovered =
      last?.type === 'appendResponse' &&
      last.term === response.term &&
      isSameReplica(last.to, response.to) &&
      last.round <= response.round &&
      (last.matchOffset ?? 0) <= (response.matchOffset ?? 0);
    if (isCovered) messagesAfterPersist.pop();
    messagesAfterPersist.push(response);
  }

  #follow(leader: ReplicaKey, nowMs: number): void {
    invariant(!this.#state.isLeading, 'one leader in a term', { term: this.#state.term });
    this.#receiver.heard(this.#state.term);
    this.#state.follow(leader, nowMs);
  }

  /**
   * Appends new entries. Only a conflicting entry truncates the log, so that a delayed message cannot undo a
   * later one.
   */
  #take(entries: readonly Entry[]): void {
    const { log } = this.#state;
    const firstNew = entries.findIndex(({ endOffset, term }) => log.termAt(endOffset) !== term);
    if (firstNew < 0) return;
    const newEntries = entries.slice(firstNew);
    const from = newEntries[0]!.baseOffset;
    if (from < log.endOffset) this.#truncate(from);
    this.#state.append(newEntries);
  }

  #truncate(from: Offset): void {
    this.#state.log.truncate(from);
    this.#writes.truncated(from);
    this.#state.options.observer?.truncated?.(from);
    if (this.#state.voters.truncated(from)) this.#state.votersChanged();
  }
}
