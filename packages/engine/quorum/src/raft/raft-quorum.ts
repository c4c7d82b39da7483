// Drives one replica of the quorum: passes messages and time to the Raft state machine and processes each
// `Ready` in the required order (raft/src/ready.ts). Entries are appended immediately, so that several
// `Ready`s share one sync. Work that depends on the disk is queued separately, so a slow disk does not block
// messages.
//
// A write that fails for lack of space is repeated in order (disk-space-guard.ts), while a leader transfers
// its leadership. Any other failed write stops the replica: it does not retry, sends nothing more and calls
// `onFatal`.

import { DelayMeter } from '@tidemark/async';
import {
  failure,
  invariant,
  TidemarkError,
  type Failure,
  type LeaderEpoch,
  type NodeId,
  type Offset,
  type Term,
  type Timer,
} from '@tidemark/core';
import { DISK_FULL_MESSAGE, isCausedByFullDisk } from '@tidemark/log';
import {
  decodeMessage,
  encodeMessage,
  findVoter,
  Raft,
  type Entry,
  type EntryRead,
  type LogPosition,
  type RaftMessage,
  type RaftProposed,
  type RaftStatus,
  type Ready,
  type ReplicaKey,
  type SnapshotRead,
  type VoterChange,
  type VoterSet,
  type VoterUpdate,
} from '@tidemark/raft';
import { ApplyPacer } from './apply-pacer.ts';
import { decodeEntries, entryBatch, validateEntry } from './entry-batches.ts';
import type { MetadataLog, RaftQuorumOptions } from './raft-quorum-options.ts';

interface WaitingRead {
  readonly settle: (response: { readonly ok: true; readonly offset: Offset } | Failure) => void;
}

/**
 * With this many `Ready`s waiting for the disk, further ones that only have responses to send are dropped.
 */
const MAX_QUEUED_READIES = 1_000;

export class RaftQuorum {
  readonly #options: RaftQuorumOptions;
  readonly #raft: Raft;
  readonly #delays: DelayMeter;
  readonly #reads = new Map<number, WaitingRead>();
  #nextRead = 0;
  /** A `Ready` is being processed. A term or vote may be waiting for the disk. */
  #isRunning = false;
  #run: Promise<void> = Promise.resolve();
  /** Serializes work that depends on the disk, in the order of the `Ready`s. */
  #line: Promise<void> = Promise.resolve();
  #queuedReadies = 0;
  /** Number of writes queued in `#line`. Later writes must not overtake them. */
  #waitingWrites = 0;
  /** Number of queued `Ready`s whose committed entries are applied from the queue. */
  #unapplied = 0;
  readonly #pacer = new ApplyPacer();
  #timer: { readonly atMs: number; readonly timer: Timer } | undefined;
  /** Reads in progress for other replicas. */
  readonly #backgroundTasks = new Set<Promise<void>>();
  /** A term or vote is being written to disk. */
  #isSavingHardState = false;
  /** Whether the disk was reported as hanging while a term or vote is being written. */
  #isHardStateStuck = false;
  /** The disk is full, and another voter was asked to take over the leadership. */
  #isHandingOver = false;
  #isClosed = false;
  #hasFailed = false;
  /** What was last reported to the listener. */
  #reportedRole:
    | {
        readonly role: Raft['role'];
        readonly term: Term;
        readonly leader: NodeId | undefined;
        readonly isServing: boolean;
      }
    | undefined;
  #reportedVoters: VoterSet | undefined;
  #rejected = 0;

  constructor(options: RaftQuorumOptions) {
    this.#options = options;
    this.#raft = new Raft(options.raft, options.clock.monotonicMs());
    this.#delays = new DelayMeter(options.listening);
    options.channel.onMessage(({ from, payload }) => this.#receive(from, payload));
    options.channel.onArriving((from) => {
      if (this.#isClosed || this.#isSilenced) return;
      this.#raft.onMessageArriving(from, this.#now());
      if (this.#raft.hasReady) this.#kick();
    });
  }

  /** Starts to participate in the quorum. */
  start(campaignNow: boolean): void {
    if (campaignNow) this.#raft.campaignNow(this.#now());
    this.#kick();
  }

  get status(): RaftStatus {
    return this.#raft.status(this.#now());
  }

  /** Number of rejected messages: unreadable, with a corrupt entry, or with a wrong sender id. */
  get rejected(): number {
    return this.#rejected;
  }

  /** Whether this node leads and its commit offset is current. False after it has left the quorum. */
  get isServing(): boolean {
    return !this.#isClosed && this.#raft.isServing;
  }

  get isLeader(): boolean {
    return !this.#isClosed && this.#raft.role === 'leader';
  }

  get term(): Term {
    return this.#raft.term;
  }

  get leader(): ReplicaKey | undefined {
    return this.#raft.leader;
  }

  /** The leader that this node replaced, and when it was last heard from. */
  get predecessor(): Raft['predecessor'] {
    this.#reportDelays();
    return this.#raft.predecessor;
  }

  /** The voters in effect. */
  get voters(): VoterSet {
    return this.#raft.voters;
  }

  get logEndOffset(): Offset {
    return this.#raft.logEndOffset;
  }

  get logEnd(): LogPosition {
    return this.#raft.logEnd;
  }

  /** See `Raft.abandonLogBefore`. */
  abandonLogBefore(term: Term): void {
    this.#raft.abandonLogBefore(term, this.#now());
    this.#kick();
  }

  votersAsOf(offset: Offset): VoterSet {
    return this.#raft.votersAsOf(offset);
  }

  /** Proposes a batch with `count` records. Takes ownership of `batch`. */
  propose(batch: Uint8Array, count: number): RaftProposed | Failure {
    const error = this.#proposalRejection();
    if (error !== undefined) return error;
    const proposed = this.#raft.propose(batch, count, this.#now());
    this.#kick();
    return proposed;
  }

  proposeVoters(change: VoterChange | VoterUpdate): RaftProposed | Failure {
    const error = this.#proposalRejection();
    if (error !== undefined) return error;
    const proposed = this.#raft.proposeVoters(change, this.#now());
    this.#kick();
    return proposed;
  }

  transferLeadership(to: NodeId | undefined): { readonly ok: true } | Failure {
    if (this.#isClosed) return stopped();
    const begun = this.#raft.transferLeadership(to, this.#now());
    this.#kick();
    return begun;
  }

  /** Called when `peer` refused a connection. */
  peerRefused(peer: NodeId): void {
    if (this.#isClosed) return;
    this.#raft.onConnectionRefused(peer, this.#now());
    this.#kick();
  }

  /**
   * Resolves with a commit offset that was current at some time between the call and the response. Errors:
   * NOT_CONTROLLER, THROTTLING_QUOTA_EXCEEDED.
   */
  readIndex(): Promise<{ readonly ok: true; readonly offset: Offset } | Failure> {
    if (this.#isClosed || this.#isSilenced) return Promise.resolve(stopped());
    const id = this.#nextRead++;
    return new Promise((settle) => {
      this.#reads.set(id, { settle });
      this.#raft.readIndex(id);
      this.#kick();
    });
  }

  /**
   * Called when everything below `savedOffset` is in a durable snapshot. Removes older log according to the
   * log's retention settings.
   */
  async removeOldLog(savedOffset: Offset): Promise<void> {
    const { log, clock } = this.#options;
    await log.runRetention(clock.wallMs(), savedOffset);
    this.#raft.logRemovedBefore(log.logStartOffset);
    this.#raft.snapshotTaken(savedOffset);
  }

  /**
   * Called when the disk is full, repeatedly. A leader cannot apply entries that it cannot persist, so it
   * asks another voter to take over.
   */
  onDiskFull(): void {
    if (this.#isClosed) return;
    if (this.#isSilenced) {
      this.#failLeaderRequests();
      return;
    }
    this.#isHandingOver = this.isLeader && this.#raft.transferLeadership(undefined, this.#now()).ok;
    this.#kick();
  }

  /** Called when the disk hangs, repeatedly. A leader asks `successor` to take over, if there is one. */
  diskHangs(successor: NodeId | undefined): void {
    if (this.#isClosed) return;
    this.#isHardStateStuck = this.#isSavingHardState;
    if (this.#isSilenced) this.#failLeaderRequests();
    else if (successor !== undefined) this.transferLeadership(successor);
  }

  /** Fails the requests that wait for this node's leadership, which it may have lost. */
  #failLeaderRequests(): void {
    for (const id of [...this.#reads.keys()]) this.#settleRead(id, stopped());
    this.#options.listener.roleChanged();
  }

  /** Leaves the quorum and fails pending requests, without waiting for the disk. */
  leave(): void {
    if (this.#isClosed) return;
    this.#stop();
    this.#options.listener.roleChanged();
  }

  /** Leaves the quorum. Resolves when writes in progress are finished. */
  async close(): Promise<void> {
    this.#stop();
    await this.#run;
    await this.#line;
    await Promise.all(this.#backgroundTasks);
  }

  /**
   * Stops the replica after a fatal error: it sends nothing more, pending requests fail, and `onFatal` is
   * called. Only the first call has an effect.
   */
  fail(cause: unknown): void {
    if (this.#hasFailed) return;
    // Ignore the error of a write that was waiting for disk space when the replica was closed. Nothing was
    // acknowledged based on that write.
    if (this.#isClosed && isCausedByFullDisk(cause)) return;
    this.#hasFailed = true;
    this.#stop();
    this.#options.listener.roleChanged();
    this.#options.onFatal(cause);
  }

  #stop(): void {
    this.#isClosed = true;
    this.#timer?.timer.cancel();
    for (const { settle } of this.#reads.values()) settle(stopped());
    this.#reads.clear();
  }

  /**
   * Whether a term or vote cannot be persisted because the disk is full or hangs. Until that write completes,
   * this replica must not send any response. It also ignores incoming messages, as if it were disconnected,
   * because the responses would accumulate.
   */
  get #isSilenced(): boolean {
    return this.#isSavingHardState && (this.#isHardStateStuck || this.#options.diskSpace.isFull);
  }

  #proposalRejection(): Failure | undefined {
    if (this.#isClosed || this.#isSilenced) return stopped();
    if (!this.#options.diskSpace.isFull || !this.isLeader) return undefined;
    if (this.#isHandingOver) {
      return failure(
        'NOT_CONTROLLER',
        'The disk of the active controller is full. Another controller is taking over; try again.',
      );
    }
    return failure(
      'KAFKA_STORAGE_ERROR',
      'The disk of the active controller is full and no other controller can take over. Free or add disk space, then try again.',
    );
  }

  /** Returns the time for the next input of the state machine, which first learns of this node's delays. */
  #now(): number {
    this.#reportDelays();
    return this.#options.clock.monotonicMs();
  }

  #reportDelays(): void {
    const delayMs = this.#delays.take();
    if (delayMs > 0) this.#raft.excuse(delayMs);
  }

  #receive(from: NodeId, payload: Uint8Array): void {
    if (this.#isClosed || this.#isSilenced) return;
    const decoded = decodeMessage(payload);
    if (!decoded.ok) {
      this.#rejected += 1;
      return;
    }
    const { message } = decoded;
    if (message.from.nodeId !== from) {
      this.#rejected += 1;
      return;
    }
    if (message.type === 'append' && message.entries.some((entry) => validateEntry(entry) !== undefined)) {
      this.#rejected += 1;
      return;
    }
    if (message.type === 'join') this.#options.onPeer(message.from, message.endpoint);
    if (message.type === 'leaderHint' && message.leader !== undefined && this.leader === undefined) {
      // Pass on the leader's address from the hint. The leader may have been added as a voter, or may have
      // moved, since this replica last followed the log.
      const leader = findVoter(message.voters, message.leader);
      if (leader !== undefined) this.#options.onLeaderHint(leader);
    }
    this.#raft.step(message, this.#now());
    this.#kick();
  }

  /** Schedules processing of the next `Ready`. Never runs inside a step of the state machine. */
  #kick(): void {
    if (this.#isClosed || this.#isRunning) return;
    this.#isRunning = true;
    // Deferred, so that inputs of the same turn are processed together.
    this.#run = Promise.resolve().then(() => this.#takeAll());
  }

  async #takeAll(): Promise<void> {
    try {
      while (!this.#isClosed && this.#raft.hasReady) await this.#serve(this.#raft.takeReady(this.#now()));
      this.#isRunning = false;
      this.#arm();
    } catch (cause) {
      this.fail(cause);
    }
  }

  async #serve(ready: Ready): Promise<void> {
    if (ready.hardState !== undefined) {
      this.#isSavingHardState = true;
      await this.#options.store.saveHardState(ready.hardState);
      this.#isSavingHardState = false;
      this.#isHardStateStuck = false;
    }
    if (this.#isClosed) return;
    if (this.#reportedVoters !== this.voters) {
      this.#reportedVoters = this.voters;
      this.#options.listener.votersChanged();
    }
    this.#send(ready.messages);
    this.#reportRole();
    this.#settleReads(ready);
    const { committed } = ready;
    // Committed entries are already on this disk. Apply them immediately, unless earlier ones are still
    // queued or they are too many.
    const isNext = this.#waitingWrites === 0 && this.#unapplied === 0 && this.#pacer.admit(committed);
    if (committed.length > 0) {
      if (isNext) this.#options.listener.committed(committed);
      else this.#unapplied += 1;
    }
    const written = this.#write(ready);
    // A disk may be full or hang for days. Responses that would wait for it are dropped, because the leader
    // will retry.
    const isBlocked = this.#options.diskSpace.isFull || this.#queuedReadies >= MAX_QUEUED_READIES;
    const isDropped = isBlocked && written === undefined && (isNext || committed.length === 0);
    if (!isDropped) {
      this.#queuedReadies += 1;
      this.#line = this.#line
        .then(() => written)
        .catch((cause: unknown) => this.#appendAgain(ready.entries, cause))
        .then(() => this.#written(ready, isNext))
        .catch((cause: unknown) => this.fail(cause));
    }
    for (const read of ready.reads) this.#readEntries(read);
    for (const read of ready.snapshotReads) this.#readSnapshot(read);
  }

  /**
   * Called when the entries of `ready` are on disk. Notifies Raft, sends the acknowledgements, and applies
   * the committed entries unless `isApplied` (steps 4 and 5 in raft/src/ready.ts).
   */
  async #written(ready: Ready, isApplied: boolean): Promise<void> {
    if (this.#isClosed) return;
    this.#queuedReadies -= 1;
    this.#raft.persisted(ready);
    this.#send(ready.messagesAfterPersist);
    if (ready.committed.length > 0 && !isApplied) {
      for (const entry of ready.committed) {
        while (!this.#pacer.admit([entry])) await this.#pacer.nextTurn(this.#options.clock);
        // oxlint-disable-next-line typescript/no-unnecessary-condition -- the replica can close during the wait
        if (this.#isClosed) return;
        this.#options.listener.committed([entry]);
      }
      this.#unapplied -= 1;
    }
    this.#reportRole();
    this.#kick();
  }

  /**
   * Persists the snapshot, truncation and entries of `ready` (step 3 in raft/src/ready.ts). An append does
   * not wait for earlier appends to be synced. It waits only for truncations and other writes that are queued
   * in `#line`.
   */
  #write(ready: Ready): Promise<void> | undefined {
    const { install, truncateTo, entries } = ready;
    const isTruncation = install !== undefined || truncateTo !== undefined;
    if (!isTruncation && entries.length === 0) return undefined;
    let work: Promise<void>;
    if (isTruncation || this.#waitingWrites > 0) {
      this.#waitingWrites += 1;
      work = this.#line.then(() => (isTruncation ? this.#truncate(ready) : this.#append(entries)));
      const finish = (): void => {
        this.#waitingWrites -= 1;
      };
      work.then(finish, finish);
    } else work = this.#append(entries);
    // Avoid an unhandled rejection. `#serve` handles the error when `#line` reaches this write.
    work.catch(() => undefined);
    return work;
  }

  async #truncate({ install, truncateTo, entries }: Ready): Promise<void> {
    const { log, listener, diskSpace } = this.#options;
    if (this.#isClosed) return;
    if (install !== undefined) {
      // Store the image first. The next start can reset a log that is behind its image, but cannot repair an
      // image that is behind the start of its log.
      await listener.install(install);
      await diskSpace.persist(() => log.truncateFullyAndStartAt(install.snapshot.endOffset));
    }
    if (truncateTo !== undefined && truncateTo < log.nextOffset) {
      await diskSpace.persist(() => log.truncateTo(truncateTo));
    }
    if (entries.length > 0) await this.#append(entries);
  }

  async #append(entries: readonly Entry[]): Promise<void> {
    const { log } = this.#options;
    if (this.#isClosed) return;
    await Promise.all([...entries.map((entry) => appendEntry(log, entry)), log.flush()]);
  }

  /**
   * Repeats an append that failed because the disk was full, and rethrows any other error. It runs in
   * `#line`, so that no later entry is written first. The entries are appended one by one, because after a
   * full disk the log has reverted all pending appends and accepts only one at a time.
   */
  async #appendAgain(entries: readonly Entry[], cause: unknown): Promise<void> {
    if (this.#isClosed || !isCausedByFullDisk(cause)) throw cause;
    const { log, diskSpace } = this.#options;
    this.#waitingWrites += 1;
    try {
      for (const entry of entries) {
        if (entry.baseOffset < log.nextOffset) continue;
        invariant(entry.baseOffset === log.nextOffset, 'entries before this one are written');
        await diskSpace.persist(() => appendEntry(log, entry));
      }
      await log.flush();
    } finally {
      this.#waitingWrites -= 1;
    }
  }

  #send(messages: readonly RaftMessage[]): void {
    for (const message of messages) {
      this.#options.channel.sendPrefixed(message.to.nodeId, encodeMessage(message, 1));
    }
  }

  #reportRole(): void {
    const { role, term, leader, isServing } = this.#raft;
    const reported = this.#reportedRole;
    const isSame =
      reported?.role === role &&
      reported.term === term &&
      reported.leader === leader?.nodeId &&
      reported.isServing === isServing;
    if (isSame) return;
    this.#reportedRole = { role, term, leader: leader?.nodeId, isServing };
    this.#options.listener.roleChanged();
  }

  #settleReads({ confirmedReads, failedReads }: Ready): void {
    for (const { id, offset } of confirmedReads) this.#settleRead(id, { ok: true, offset });
    for (const { id, cause } of failedReads) this.#settleRead(id, cause);
  }

  #settleRead(id: number, response: { readonly ok: true; readonly offset: Offset } | Failure): void {
    const read = this.#reads.get(id);
    this.#reads.delete(id);
    read?.settle(response);
  }

  /**
   * Reads old entries for a replica that has fallen behind, in parallel with other work. Failed reads are
   * retried later.
   */
  #readEntries({ to, from, upTo, maxBytes }: EntryRead): void {
    this.#runInBackground(async () => {
      const found = await readEntries(this.#options.log, from, upTo, maxBytes);
      this.#raft.entriesRead(to, from, found.ok ? found.entries : []);
    });
  }

  #readSnapshot(read: SnapshotRead): void {
    this.#runInBackground(async () => {
      const chunk = await this.#options.listener.readSnapshot(read);
      this.#raft.snapshotChunk(read.to, chunk, this.#now());
    });
  }

  #runInBackground(work: () => Promise<void>): void {
    const done = work().then(
      () => this.#kick(),
      (cause: unknown) => this.fail(cause),
    );
    this.#backgroundTasks.add(done);
    void done.then(() => this.#backgroundTasks.delete(done));
  }

  /** Keeps one timer for the state machine's next deadline. An early timer is harmless. */
  #arm(): void {
    if (this.#isClosed) return;
    const { clock } = this.#options;
    const atMs = this.#raft.deadlineMs;
    if (this.#timer !== undefined && this.#timer.atMs <= atMs) return;
    this.#timer?.timer.cancel();
    this.#timer = undefined;
    if (atMs === Infinity) return;
    const delayMs = Math.max(0, Math.ceil(atMs - this.#now()));
    const timer = clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      // Do not tick while a term or vote cannot be persisted. `#takeAll` sets the timer again once that write
      // has completed.
      if (this.#isSilenced) return;
      this.#raft.tick(this.#now());
      this.#kick();
      this.#arm();
    });
    this.#timer = { atMs, timer };
  }
}

/** Reads complete entries from the log. */
export async function readEntries(
  log: Pick<MetadataLog, 'read'>,
  from: Offset,
  upTo: Offset,
  maxBytes: number,
): Promise<{ readonly ok: true; readonly entries: readonly Entry[] } | Failure> {
  const read = await log.read(from, { maxBytes, upTo, atLeastOne: true });
  if (!read.ok) return read;
  const entries: Entry[] = [];
  for (const part of read.parts) {
    const decoded = decodeEntries(part);
    if (!decoded.ok) return decoded;
    entries.push(...decoded.entries);
  }
  invariant(
    entries.every(({ endOffset }) => endOffset <= upTo),
    'nothing is read past the end',
  );
  return { ok: true, entries };
}

/**
 * Resolves when the entry is written. Never throws synchronously: earlier entries are already being written,
 * and the caller must learn their outcome.
 */
function appendEntry(log: Pick<MetadataLog, 'append' | 'nextOffset'>, entry: Entry): Promise<void> {
  // Reject an entry that does not continue the log. That happens when a full disk has reverted pending
  // appends and the caller has not learned of it yet. The log itself would accept the gap, because compaction
  // creates gaps, too, and the replica could then never be opened again.
  if (entry.baseOffset !== log.nextOffset) {
    return Promise.reject(new TidemarkError('KAFKA_STORAGE_ERROR', DISK_FULL_MESSAGE));
  }
  const { bytes, batches } = entryBatch(entry);
  const leaderEpoch = entry.term as number as LeaderEpoch;
  // `RaftLimits` bounds the pending entries. The append is urgent because a rejection, caused by pending
  // writes of other partitions, would stop the replica.
  const options = { leaderEpoch, origin: 'follower', handOver: true, isUrgent: true } as const;
  const appended = log.append(bytes, batches, options);
  return appended.ok ? appended.written : Promise.reject(TidemarkError.from(appended));
}

const stopped = (): Failure => failure('NOT_CONTROLLER', 'The quorum on this node is shutting down.');
