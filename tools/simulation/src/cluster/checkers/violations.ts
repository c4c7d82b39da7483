// The first violation of a run, with the time and the preceding events. Later violations are usually
// consequences of the first one and are ignored.

import { type SimClock } from '../../ports/sim-clock.ts';

const checkerNames = [
  'election-safety',
  'leader-append-only',
  'log-matching',
  'leader-completeness',
  'leader-commit',
  'state-machine-safety',
  'one-vote-per-term',
  'voter-change',
  /** A node with a new disk was ready before it had its vote or its records. */
  'ready-too-early',
  /** A second process or a replaced host has taken the ID of a node. */
  'node-id-taken',
  /** A partition has continued without its records, although no operator has accepted that. */
  'silent-loss',
  'image-equality',
  'controller-invariants',
  'linearizable-read',
  'acknowledged-command-lost',
  'applied-twice',
  'lost-write',
  'inconsistent-offsets',
  'duplicate',
  'reordered',
  'phantom',
  'poll-skip',
  'offset-gap',
  /** Two nodes lead a partition in the same epoch. */
  'two-leaders-in-epoch',
  'precommitted-read',
  'replica-mismatch',
  /** A replica that may become leader lacks a committed record (P10). */
  'in-sync-behind',
  /** A log reports records as flushed that its disk has not synced. */
  'flushed-without-sync',
  /** A log was truncated below the high watermark (P8). */
  'high-watermark-cut',
  /** The high watermark of a replica decreased (P8). */
  'high-watermark-regressed',
  /** After a failed sync, a program relied on another sync of the same file. */
  'sync-after-failure',
  /** A node has shut down cleanly, but pooled buffers still have references. */
  'buffer-leak',
  /** The memory accounts of a node exceed a limit, or do not add up to its total. */
  'memory-exceeded',
  /** A memory account has outlived its client. */
  'memory-leak',
  /** Clients that take much memory or time have kept a small one from making progress. */
  'starved-client',
  /** An overloaded broker has done little useful work, or has accepted calls that then expired. */
  'overload-collapse',
  /** A replica that may become leader contains records or keys whose deletion was acknowledged. */
  'deleted-record-back',
  /**
   * A partition was assigned to two group members in the same generation, or before one of them had revoked
   * it.
   */
  'two-owners',
  /** A commit with an old generation was accepted after members had learned of a newer one. */
  'stale-generation',
  /** A fetched offset is older than the committed one, or was never committed. */
  'group-offset-lost',
  /** A coordinator acknowledged the commit of an offset before its record was below the high watermark. */
  'commit-not-replicated',
  /** A leader that others could not reach continued to lead, or returned too early. */
  'unreachable-leader',
  /**
   * A node whose disk hangs kept a role or stopped the others, or did not return when its disk worked again.
   */
  'hanging-disk',
  /** Full disks did not stop producers, or stopped more than they must, or writes did not resume. */
  'full-disk',
  /**
   * A follower on a slow link got the same bytes repeatedly, did not catch up, or delayed a partition that
   * was in sync.
   */
  'slow-link',
  /** A node has used a wrong time although most clocks were right, or kept leading with a wrong clock. */
  'wrong-clock',
  /** Time that a jump of most clocks had skipped has deleted a record, or the jump has stopped retention. */
  'clock-jump',
  /** With one link cut, a write or a call did not go on in time, or leaders kept moving. */
  'cut-link',
  /** A broker was fenced although it was only slow, or unreachable for only one other broker. */
  'healthy-broker-fenced',
  /** Long turns of event loops, or a pause of all nodes, fenced a broker or changed the controller. */
  'busy-node-accused',
  /**
   * Compaction or retention did not remove records, readers still get them, a lookup by time stops at one, or
   * the bucket has leftovers.
   */
  'removed-record-kept',
  /** Compaction changed the timestamp of a record. */
  'timestamp-changed',
  /** A reader received the records of a partition out of order. */
  'client-order',
  /** A client rejected something that the cluster accepts. */
  'client-refused',
  /** A record was copied by two transactions, although each commits its offsets with the copies. */
  'copied-twice',
  /** Readers with `read_committed` see a record of an aborted transaction. */
  'aborted-record-visible',
  /** A replica has missed the marker of a transaction, so that its last stable offset stands still. */
  'transaction-never-ends',
  /** A broker gave a record to a member of a share group although another one had locked it. */
  'record-locked-twice',
  /** A record was delivered again after its acknowledgement was confirmed. */
  'finished-record-delivered',
  /** Deliveries of a record were forgotten, so that it can be delivered too often. */
  'delivery-not-counted',
  /** A record has used up an attempt although no member had started it. */
  'attempt-not-started',
  /**
   * A group got a record that its bindings did not match at that time, or a matching record was treated as
   * unroutable.
   */
  'record-misrouted',
  /** A resend was accepted although the stored state of the share partition was at its limit. */
  'share-state-too-large',
  /**
   * Retention has removed a record from a replica although a group in `share.retention.groups` had not
   * finished it.
   */
  'unfinished-job-deleted',
  /** Two jobs with the same ID were accepted or started, although neither was cancelled. */
  'job-id-taken-twice',
  /** A process with unchanged code has replaced the value that an operator has given an option of a queue. */
  'queue-option-undone',
  /** A queue exists although the deletion of its namespace was confirmed. */
  'namespace-not-deleted',
  /** The event log of a queue has an event of a job after its final one. */
  'job-ended-twice',
  'job-state-lost',
  /** A worker has resumed in time, but a job was delivered again or has used an attempt. */
  'resumed-job-repeated',
  /** A job was started after its final event was committed. */
  'ended-job-started',
  /** The result of a job is not that of the attempt that has completed it. */
  'job-result-wrong',
  /** What a handler wrote in the transaction of its job was committed twice, or without the completion. */
  'job-effect-wrong',
  /** A temporary limit has failed a job whose handler had succeeded. */
  'succeeded-job-failed',
  /** The parent in a flow became ready before its children had ended, or did not get their results. */
  'parent-ready-early',
  /** The parent in a flow became ready twice. */
  'parent-ready-twice',
  /** A repeated add of a flow has stored jobs. */
  'flow-added-twice',
  /** A job was delivered after its cancellation was confirmed. */
  'cancelled-job-started',
  /** More handlers run with a signal that is not aborted than `share.max.active.records` allows. */
  'too-many-active-jobs',
  /** A scheduled record was delivered twice, or although its cancellation was confirmed. */
  'scheduled-twice',
  /** A scheduled record was delivered before its time. */
  'scheduled-early',
  /** A recurring record was not delivered for a time that a response had named. */
  'recurring-time-skipped',
  /** A record of a share group overtook an unfinished one with the same key. */
  'key-order',
  /** CommitTransaction has repeated, skipped or wrongly refused a record. */
  'commit-not-once',
  /** The dead letter of a record has no or other content, or the record was accepted. */
  'wrong-dead-letter',
  /** A partition with a backlog got nothing in many responses that served other partitions. */
  'starved-partition',
  /**
   * Without any fault, fetches waited for `minBytes` although their partitions had more than a response can
   * hold.
   */
  'delayed-backlog',
  /** A batch in a log or a response cannot be decompressed or parsed. */
  'unreadable-batch',
  /** A response of the Kafka listener is out of order or incomplete. */
  'protocol-error',
  /** A replica has deleted a record that was neither uploaded nor removed from its topic. */
  'deleted-before-upload',
  /** The controller has accepted a manifest of an earlier version, leader epoch or prefix. */
  'stale-remote-commit',
  /** The segments of a committed manifest overlap or leave a gap. */
  'remote-log-gap',
  /** The committed manifest of a partition, or its newest one in the bucket, lacks an object. */
  'remote-object-missing',
  /** An object was overwritten, or its key is not valid in every store. */
  'object-key-reused',
  /**
   * A cluster has deleted the last object with a record that no history has given up, or an object that a
   * cluster still needs.
   */
  'last-copy-deleted',
  /** A record has left a disk although an object that a reader needs for it was missing. */
  'deleted-without-object',
  /** A cluster has reported a second history although there is none. */
  'false-conflict',
  /** The latest backup cannot be restored although no object was lost. */
  'restore-failed',
  /** The partitions never had the high watermarks of a backup at the same time. */
  'inconsistent-cut',
  /** A restored group is beyond the end of its log. */
  'offset-beyond-end',
  /** After a restore, only a part of a transaction or flow exists, or an effect without its input. */
  'partial-transaction',
  /** After a restore, a record or job is in its topic, but is never processed. */
  'input-skipped',
  /** After a restore, what a handler wrote in its transaction exists twice. */
  'effect-repeated',
  /**
   * An offline partition has kept an unrelated topic out of the backups, or the status hides what is held
   * back.
   */
  'backup-held-back',
  /** The verification of a backup has missed a damaged object, or has rejected an intact backup. */
  'verification-wrong',
  /** An ID or token from before the loss of a cluster names another job or transaction after it. */
  'generated-id-reused',
  /** The controller has not restored the replicas of a partition, or has not filled a broker. */
  'repair-incomplete',
  /** The controller has moved a replica during a rolling restart, or after its repairs had ended. */
  'needless-move',
  /** A committed record that a leader had synced is gone after a move and a power failure. */
  'synced-record-lost',
  /** A move has removed an in-sync replica, although one of the remaining replicas was out of sync. */
  'running-copy-dropped',
  /** A record or a committed offset is gone although a broker with replicas was told to keep it. */
  'removed-too-early',
  /** A broker that differs from the others, or keeps crashing, got a replica that another one could take. */
  'unfit-broker-used',
  /** Such a broker leads a partition although an in-sync replica has the settings that clients rely on. */
  'unfit-leader',
  /** A difference between brokers has blocked a new topic or a failover, or has had effects after its end. */
  'difference-blocks',
  /** The cluster has accepted more stored state than a broker can load. */
  'state-unbounded',
  'liveness',
  /** A node threw an error: a violated invariant or an unhandled rejection. */
  'node-failed',
] as const;
export type CheckerName = (typeof checkerNames)[number];

export interface Violation {
  readonly checker: CheckerName;
  readonly what: string;
  /** Virtual time in milliseconds. */
  readonly atMs: number;
  /** Number of events before the violation. */
  readonly event: number;
  /** The last events, oldest first. */
  readonly trace: readonly string[];
}

export type ReportViolation = (checker: CheckerName, what: string) => void;

export class Violations {
  /** A test that loses committed records on purpose limits the checkers to these. */
  only: readonly CheckerName[] | undefined;
  readonly #clock: SimClock;
  #first: Violation | undefined;

  constructor(clock: SimClock) {
    this.#clock = clock;
  }

  get first(): Violation | undefined {
    return this.#first;
  }

  readonly report: ReportViolation = (checker, what) => {
    if (this.#first !== undefined || this.only?.includes(checker) === false) return;
    const { trace, events } = this.#clock;
    trace.note('VIOLATION', checker);
    this.#first = { checker, what, atMs: this.#clock.monotonicMs(), event: events, trace: trace.tail() };
  };
}
