// Keeps the logs of replicas that have moved away for as long as they may be needed. Contract: such a retired
// log is deleted only when `mayDropCopies` allows it, and the leader has confirmed that it has the log's
// committed records. If the leader lacks them, as after an unclean election, the log is set aside for good.

import { mayDropCopies, type MetadataImage, type PartitionImage } from '@tidemark/controller';
import {
  groupBy,
  partitionName,
  TidemarkError,
  type BrokerId,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { isCausedByFullDisk, type LogConfig, type LogManager, type PartitionLog } from '@tidemark/log';
import type { DirectoryTasks } from './directory-tasks.ts';
import { MAX_RECORD_CHECKS, type CheckRecords } from './replication/record-checks.ts';
import type { ReplicaContext } from './replication/replica-context.ts';

export interface RetiredPartition {
  readonly topic: TopicName;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}

/** A retired log that has records. */
export interface RetiredLogDescription extends RetiredPartition {
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  readonly leaderEpochs: PartitionLog['leaderEpochs'];
  readonly sizeBytes: number;
}

interface RetiredLog extends RetiredPartition {
  state: 'reading' | 'read' | 'unreadable';
  /** Undefined if the log is empty or cannot be opened. */
  description?: RetiredLogDescription;
  /** The last record that is known to be committed, or else the first one. */
  witness?: { readonly offset: Offset; readonly epoch: LeaderEpoch };
  /** The leader epoch in which the leader has had that record. */
  confirmedEpoch?: LeaderEpoch;
  /** Since when the metadata has allowed its deletion, in monotonic time. */
  deletableSinceMs?: number | undefined;
}

export interface RetiredLogsOptions {
  readonly context: Pick<ReplicaContext, 'self' | 'clock' | 'image' | 'space' | 'onError'>;
  readonly logManager: LogManager;
  readonly tasks: DirectoryTasks;
  readonly logConfig: (image: MetadataImage, topic: TopicName) => LogConfig;
  readonly checkRecords: CheckRecords;
  readonly onError: (cause: unknown, partition: string) => void;
}

/** The replicas that a returning broker finds in sync may be dead. They are fenced within this time. */
const IN_SYNC_DOUBT_MS = 10_000;

export class RetiredLogs {
  readonly #options: RetiredLogsOptions;
  /** By directory. */
  readonly #logs = new Map<string, RetiredLog>();
  /** The leaders whose response is outstanding. */
  readonly #asked = new Set<BrokerId>();

  constructor(options: RetiredLogsOptions) {
    this.#options = options;
  }

  describe(): readonly RetiredLogDescription[] {
    return [...this.#logs.values()].flatMap(({ description }) => description ?? []);
  }

  /** Closes and keeps the log. `highWatermark` defaults to the saved one. */
  add(retired: RetiredPartition, highWatermark?: Offset): void {
    const name = partitionName(retired.topic, retired.partition);
    const log: RetiredLog = { ...retired, state: 'reading' };
    this.#logs.set(name, log);
    void this.#options.tasks.run(name, async () => {
      try {
        await this.#read(name, log, highWatermark);
        log.state = 'read';
      } catch (cause) {
        // A full disk needs the space, and says nothing about the log.
        log.state = isCausedByFullDisk(cause) ? 'read' : 'unreadable';
        throw cause;
      }
    });
  }

  /**
   * Whether the metadata lets this broker delete its log of the partition. A fenced broker may be replaying
   * old metadata, in which lost replicas are still in sync. It waits, unless it needs the space to be
   * unfenced.
   */
  mayDelete(partition: PartitionImage, isUnfinishedCopy = false): boolean {
    const { self, image, space } = this.#options.context;
    const isDiskFull = space.level !== 'free';
    if (image().broker(self)?.fenced === true && !isDiskFull) return false;
    return mayDropCopies(
      partition,
      isUnfinishedCopy ? { reason: 'incomplete', brokerId: self } : { reason: 'retired', isDiskFull },
    );
  }

  /** Deletes the logs that are no longer needed, and stops tracking a log whose replica has returned. */
  release(): void {
    const { context, logManager, tasks } = this.#options;
    const nowMs = context.clock.monotonicMs();
    for (const [name, log] of this.#logs) {
      const partition = this.#imageOf(log);
      const hasReturned = partition?.replicas.includes(context.self) === true;
      if (partition !== undefined && !hasReturned) {
        log.deletableSinceMs = this.mayDelete(partition) ? (log.deletableSinceMs ?? nowMs) : undefined;
        const isInDoubt = nowMs < (log.deletableSinceMs ?? Infinity) + IN_SYNC_DOUBT_MS;
        if (isInDoubt || log.state === 'reading' || isUnconfirmed(log, partition)) continue;
        if (log.state === 'unreadable') {
          this.#setAside(log, 'cannot be opened');
          continue;
        }
      }
      this.#logs.delete(name);
      if (hasReturned) continue;
      void tasks.run(name, async () => {
        await logManager.deletePartition(name);
      });
    }
  }

  /** Asks the leaders whether they have the records of the logs. Call this periodically. */
  askLeaders(): void {
    const due = [...this.#logs.values()].flatMap((log) => {
      const partition = this.#imageOf(log);
      if (partition === undefined || partition.leader < 0 || !isUnconfirmed(log, partition)) return [];
      return { log, leader: partition.leader as BrokerId, leaderEpoch: partition.leaderEpoch };
    });
    for (const [leader, logs] of groupBy(due, (each) => each.leader)) {
      if (this.#asked.has(leader)) continue;
      this.#asked.add(leader);
      this.#ask(leader, logs.slice(0, MAX_RECORD_CHECKS))
        .catch((cause: unknown) =>
          this.#options.context.onError(cause, `asking broker ${leader} about retired logs`),
        )
        .finally(() => this.#asked.delete(leader));
    }
  }

  /** Leaves all logs on the disk, for the next start. */
  close(): void {
    this.#logs.clear();
  }

  async #ask(
    leader: BrokerId,
    logs: readonly { readonly log: RetiredLog; readonly leaderEpoch: LeaderEpoch }[],
  ): Promise<void> {
    const results = await this.#options.checkRecords(
      leader,
      logs.map(({ log: { topicId, partition, witness }, leaderEpoch }) => ({
        topicId,
        partition,
        leaderEpoch,
        ...witness!,
      })),
    );
    for (const [at, { log, leaderEpoch }] of logs.entries()) {
      if (results[at] === true) log.confirmedEpoch = leaderEpoch;
      else if (results[at] === false)
        this.#setAside(log, `has offset ${log.witness!.offset}, which the leader, broker ${leader}, lacks`);
    }
  }

  #setAside(log: RetiredLog, why: string): void {
    const { logManager, tasks, onError } = this.#options;
    const name = partitionName(log.topic, log.partition);
    if (this.#logs.get(name) !== log) return;
    this.#logs.delete(name);
    const message = `The former replica of ${name} on this broker ${why}. It may have the last copy of some records, so it is set aside.`;
    onError(new TidemarkError('KAFKA_STORAGE_ERROR', message), name);
    void tasks.run(name, async () => {
      await logManager.setAside(name);
      await logManager.deletePartition(name);
    });
  }

  async #read(name: string, retired: RetiredLog, highWatermark: Offset | undefined): Promise<void> {
    const { context, logManager, logConfig } = this.#options;
    const { topic, topicId, partition } = retired;
    if (this.#logs.get(name) !== retired || logManager.topicIdOf(name) !== topicId) return;
    const log = await logManager.openPartition(name, topicId, logConfig(context.image(), topic));
    await log.quiet();
    const { logStartOffset, logEndOffset, leaderEpochs, sizeBytes } = log;
    const committedEnd = Math.min(highWatermark ?? logManager.savedHighWatermark(name) ?? 0, logEndOffset);
    const offset = Math.max(committedEnd - 1, logStartOffset) as Offset;
    const epoch = offset < logEndOffset ? log.epochAt(offset) : undefined;
    await log.close();
    if (epoch === undefined) return;
    retired.witness = { offset, epoch };
    retired.description = {
      topic,
      topicId,
      partition,
      logStartOffset,
      logEndOffset,
      leaderEpochs,
      sizeBytes,
    };
  }

  #imageOf({ topicId, partition }: RetiredPartition): PartitionImage | undefined {
    return this.#options.context.image().topicById(topicId)?.partitions[partition];
  }
}

const isUnconfirmed = ({ witness, confirmedEpoch }: RetiredLog, { leaderEpoch }: PartitionImage): boolean =>
  witness !== undefined && confirmedEpoch !== leaderEpoch;
