// Appends restored batches to the internal topics, through the partitions' leaders.
//
// Writes are idempotent. Nothing else writes to these topics during a restore, so a leader can tell from its
// log end offset whether it has already appended a batch.

import { BACKOFF, retry, withTimeout } from '@tidemark/async';
import { byteString, struct } from '@tidemark/codec';
import { failure, isFailure, type Failure, type Offset } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { readBatchHeader } from '@tidemark/record';
import { brokerCalls, waitForCommit, type BrokerCalls } from '@tidemark/replica';
import { orThrow } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { partitionId, unsigned } from '../backup-format.ts';
import type { StateBatch } from './restored-states.ts';

const TIMEOUT_MS = 10_000;
/**
 * The retry policy for writes. Failures are expected at first, because the partitions were just created and
 * their leaders may still be opening them.
 */
const RETRY = { ...BACKOFF.background, timeoutMs: 120_000 };
const NOT_COMMITTED = failure('REQUEST_TIMED_OUT', 'the restored records are not committed yet');

export class StateWriter {
  readonly #context: BackupContext;
  readonly #calls: BrokerCalls<StateBatch, object>;

  constructor(context: BackupContext) {
    this.#context = context;
    this.#calls = brokerCalls(context.calls, {
      kind: requestKinds.restoredStates,
      timeoutMs: TIMEOUT_MS,
      request: struct({ ...partitionId, baseOffset: unsigned, bytes: byteString }),
      response: () => struct<object>({}),
      handle: async (batch, timeoutMs) => (await this.#append(batch, timeoutMs)) ?? {},
    });
  }

  /** Resolves when the batch is committed. Rejects with TidemarkError. */
  async write(batch: StateBatch): Promise<void> {
    const { metadata, sleeper } = this.#context;
    const attempt = () =>
      this.#calls.callLeader(metadata.image.topicById(batch.topicId), batch.partition, batch);
    const outcome = await retry(sleeper, RETRY, attempt);
    if (isFailure(outcome))
      orThrow(
        failure(
          outcome.error,
          `The restore is not finished: ${outcome.message}. Check "tidemark cluster health", and run the command again.`,
        ),
      );
  }

  async #append(
    { topicId, partition: index, baseOffset, bytes }: StateBatch,
    timeoutMs: number,
  ): Promise<Failure | undefined> {
    const { clock, metadata, replicas } = this.#context;
    const partition = replicas.findPartition({ topic: undefined, topicId, partition: index });
    if (isFailure(partition)) return partition;
    const rejection = partition.checkLeader(undefined) ?? partition.checkAppend('all');
    if (rejection !== undefined) return rejection;
    const header = readBatchHeader(bytes);
    const [endOffset, { name, nextOffset }] = [(baseOffset + header.recordCount) as Offset, partition.log];
    if (nextOffset >= endOffset) {
      const commit = () => new Promise<Failure | undefined>((done) => partition.onCommitted(endOffset, done));
      return withTimeout(clock, timeoutMs, commit, () => NOT_COMMITTED);
    }
    if (nextOffset !== baseOffset || metadata.image.clusterRestore?.isRunning !== true)
      return failure(
        'OFFSET_OUT_OF_RANGE',
        `${name} ends at offset ${nextOffset} instead of ${baseOffset}, or is in use`,
      );
    // Copy the bytes of the request, because the log keeps a reference to the buffer that it is given.
    const appended = partition.append(new Uint8Array(bytes), [{ at: 0, ...header }], {
      mayExceedSegment: true,
    });
    return appended.ok ? waitForCommit(partition, appended, { clock, timeoutMs }) : appended;
  }
}
