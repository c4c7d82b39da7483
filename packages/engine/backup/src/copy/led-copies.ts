// Copies the logs that this broker leads to the object store, at the request of the broker that coordinates a
// backup. Requests are idempotent: a repeated request reports the status of the copies that the first request
// started.

import { retryUntilDone, settledWithin } from '@tidemark/async';
import { listOf, optional, struct, text, type CodecValue } from '@tidemark/codec';
import { logCopyCodec } from '@tidemark/controller';
import { isFailure, ObjectStoreError, TidemarkError } from '@tidemark/core';
import type { LeadingReplica, Partition } from '@tidemark/replica';
import { toFailure } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { partitionId, unsigned } from '../backup-format.ts';
import { BackupScope } from './backup-scope.ts';
import { logsFolder } from './copy-format.ts';
import { CopyHolds } from './copy-holds.ts';
import { PartitionCopier, type CopyOrder } from './partition-copier.ts';
import type { Transfers } from './transfers.ts';

/**
 * While the store is unavailable, a copy is repeated until this backoff reaches its maximum, which makes
 * three attempts. A backup makes thousands of store requests, so a single failed request must not fail the
 * backup.
 */
const RETRY = { firstMs: 200, maxMs: 800 };

const requestedCopyCodec = struct({
  ...partitionId,
  leaderEpoch: unsigned,
  fromOffset: unsigned,
  highWatermark: unsigned,
  previous: optional(logCopyCodec),
  damagedKeys: listOf(text),
});
export type RequestedCopy = CodecValue<typeof requestedCopyCodec>;
export const copyRequestCodec = struct({
  history: text,
  backupMs: unsigned,
  partitions: listOf(requestedCopyCodec),
});
export type CopyRequest = CodecValue<typeof copyRequestCodec>;

/**
 * Encodes the status of a partition's copy: `copy` after success, `error` after failure, and neither field
 * while it is running.
 */
export const copyStatusCodec = struct({ copy: optional(logCopyCodec), error: optional(text) });
export type CopyStatus = CodecValue<typeof copyStatusCodec>;

interface CopyTask {
  readonly backupMs: number;
  readonly copier: PartitionCopier;
  /**
   * True if the partition is tiered, in which case the task copies only the records that open transactions
   * keep from being uploaded.
   */
  readonly isTiered: boolean;
  status: CopyStatus;
  /** Resolves when the status is final, and unused objects are deleted. */
  done: Promise<void>;
}

export class LedCopies {
  readonly #context: BackupContext;
  readonly #transfers: Transfers;
  readonly #holds: CopyHolds;
  readonly #tasks = new WeakMap<LeadingReplica, CopyTask>();
  #scope: BackupScope | undefined;

  constructor(context: BackupContext, transfers: Transfers) {
    this.#context = context;
    this.#transfers = transfers;
    this.#holds = new CopyHolds(context.clock, context.replicas.floors);
    context.replicas.floors.add(this.#holds);
  }

  /**
   * Protects the records of a partition from removal until they are copied, if backups copy its topic. Call
   * this method while commits are frozen for the backup.
   */
  hold(partition: Partition): void {
    const { config, metadata } = this.#context;
    if (this.#scope?.image !== metadata.image) this.#scope = new BackupScope(config, metadata.image);
    const topic = metadata.image.topicById(partition.topicId);
    if (topic === undefined || partition.highWatermark === 0) return;
    const [{ leading }, isCopied] = [partition, this.#scope.isCopied(topic)];
    if (isCopied) this.#holds.hold(partition);
    // Forget the copier if the topic is no longer copied in the same way. Its chunks are going to be deleted
    // from the bucket, so a later copy must not reuse them.
    const continues =
      leading &&
      (this.#tasks.get(leading)?.isTiered === true ? partition.log.remote !== undefined : isCopied);
    if (continues === false) this.#tasks.delete(leading!);
  }

  /**
   * Starts the requested copies unless they are already running. Resolves with their statuses when all have
   * ended, or after `waitMs`.
   */
  async serve(request: CopyRequest, waitMs: number): Promise<readonly CopyStatus[]> {
    const tasks = request.partitions.map((each) => this.#task(request, each));
    await settledWithin(
      this.#context.clock,
      tasks.map(({ done }) => done),
      waitMs,
    );
    return tasks.map(({ status }) => status);
  }

  #task({ history, backupMs }: CopyRequest, requested: RequestedCopy): Pick<CopyTask, 'done' | 'status'> {
    const { replicas, onFatal } = this.#context;
    const refuse = (error: string) => ({ status: { error }, done: Promise.resolve() });
    const partition = replicas.findPartition({ ...requested, topic: undefined });
    if (isFailure(partition)) return refuse(partition.message);
    const { leading, topicId, index } = partition;
    if (leading?.leaderEpoch !== requested.leaderEpoch) return refuse('it has a new leader');
    const last = this.#tasks.get(leading);
    if (last !== undefined && last.backupMs > backupMs) return refuse('a later backup has begun');
    this.#holds.renew(partition);
    if (last?.backupMs === backupMs) return last;

    const folder = `${logsFolder(history)}${topicId}/${index}/`;
    const copier =
      last?.copier.folder === folder
        ? last.copier
        : new PartitionCopier(this.#context, this.#transfers, partition, folder);
    const task: CopyTask = {
      backupMs,
      copier,
      isTiered: partition.log.remote !== undefined,
      status: {},
      done: Promise.resolve(),
    };
    this.#tasks.set(leading, task);
    task.done = this.#run(task, partition, requested, last?.done).catch(onFatal);
    return task;
  }

  async #run(
    task: CopyTask,
    partition: Partition,
    { fromOffset, highWatermark, previous, damagedKeys }: RequestedCopy,
    predecessor: Promise<void> | undefined,
  ): Promise<void> {
    const { onError, sleeper } = this.#context;
    const [{ leading }, hold] = [partition, this.#holds.current(partition)];
    const assertWanted = (): void => {
      if (sleeper.isClosed || partition.leading !== leading)
        throw new TidemarkError('NOT_LEADER_OR_FOLLOWER', 'it has a new leader');
      const isHeld = hold?.highWatermark === highWatermark && this.#holds.current(partition) === hold;
      // A tiered log needs no protection from record removal, because it is never compacted and keeps its
      // records until they are uploaded.
      if (isHeld || partition.log.remote !== undefined) return;
      const message =
        'its leader has not kept the records for this backup. Either DeleteRecords could not wait for the store, or log.backup.enable differs between brokers';
      throw new TidemarkError('OFFSET_NOT_AVAILABLE', message);
    };
    await predecessor;
    const order = {
      backupMs: task.backupMs,
      fromOffset,
      endOffset: highWatermark,
      previous,
      damagedKeys,
      assertWanted,
    };
    task.status = await this.#copy(task.copier, order);
    this.#holds.release(partition, hold);
    await task.copier.deleteUnused().catch((cause: unknown) => {
      if (!(cause instanceof ObjectStoreError)) throw cause;
      if (!sleeper.isClosed) onError(cause, 'deleting an old backup');
    });
  }

  async #copy(copier: PartitionCopier, order: CopyOrder): Promise<CopyStatus> {
    const status = await retryUntilDone<CopyStatus>(this.#context.sleeper, RETRY, async (isPersistent) => {
      try {
        return { copy: await copier.copy(order) };
      } catch (cause) {
        const isRetriable = cause instanceof ObjectStoreError && cause.code === 'unavailable';
        return isRetriable && !isPersistent ? false : { error: toFailure(cause).message };
      }
    });
    return status === false ? { error: 'the broker is shutting down' } : status;
  }
}
