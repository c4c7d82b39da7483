// Restores log copies from the bucket to the brokers' disks. A leader starts downloading as soon as the
// metadata refers to a copy for its partition. The broker that runs the restore waits until the records are
// committed, and then removes that reference from the metadata.

import { flag, listOf, optional, struct, text, type CodecValue } from '@tidemark/codec';
import { restoredEndOffset, type RestoredCopy } from '@tidemark/controller';
import {
  groupBy,
  isFailure,
  partitionName,
  TidemarkError,
  type BrokerId,
  type TopicId,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, leaderOf, type BrokerCalls, type LogRestorer, type Partition } from '@tidemark/replica';
import { CONTROLLER_TIMEOUT_MS, currentImage, orThrow, toFailure } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { partitionId, unsigned } from '../backup-format.ts';
import type { Transfers } from '../copy/transfers.ts';
import { LogDownload } from './log-download.ts';

const POLL_MS = 100;
const RETRY_BACKOFF_MS = 1_000;
const TIMEOUT_MS = 10_000;
/**
 * The restore command fails if no log makes progress for this long. The leaders keep trying in the
 * background, so the command can be run again.
 */
const MAX_STALL_MS = 120_000;

const addressCodec = struct(partitionId);
type Address = CodecValue<typeof addressCodec>;

/**
 * Encodes the reason why a download failed. If an object is missing or damaged, `intactOffset` is the first
 * offset after that object.
 */
const problemCodec = struct({ message: text, intactOffset: optional(unsigned) });
type Problem = CodecValue<typeof problemCodec>;

/**
 * Encodes a leader's report on a log that is being restored. `progress` is the sum of the replicas' log end
 * offsets, and serves only to detect a stall.
 */
const statusCodec = struct({ isCommitted: flag, progress: unsigned, problem: optional(problemCodec) });
type Status = CodecValue<typeof statusCodec>;
type PendingLog = Address & { readonly name: string; readonly copy: RestoredCopy };

const unavailable = (message: string): Status => ({ isCommitted: false, progress: 0, problem: { message } });

export class LogRestores implements LogRestorer {
  readonly #context: BackupContext;
  readonly #transfers: Transfers;
  readonly #calls: BrokerCalls<readonly Address[], readonly Status[]>;
  readonly #problems = new WeakMap<Partition, Problem>();

  constructor(context: BackupContext, transfers: Transfers) {
    this.#context = context;
    this.#transfers = transfers;
    this.#calls = brokerCalls(context.calls, {
      kind: requestKinds.restoredLogs,
      timeoutMs: TIMEOUT_MS,
      request: listOf(addressCodec),
      response: () => listOf(statusCodec),
      handle: (addresses) => Promise.resolve(addresses.map((each) => this.#localStatus(each))),
    });
  }

  download(partition: Partition, copy: RestoredCopy, isWanted: () => boolean, done: () => void): void {
    const { onFatal, sleeper } = this.#context;
    const attempt = async (): Promise<void> => {
      const problem = await new LogDownload(this.#context, partition, copy, isWanted)
        .run(this.#transfers)
        .then(
          (found) => found && { message: found.damage, intactOffset: found.intactOffset },
          (cause: unknown) => ({ message: toFailure(cause).message }),
        );
      if (problem !== undefined) {
        this.#problems.set(partition, problem);
        await sleeper.sleep(RETRY_BACKOFF_MS);
        this.#problems.delete(partition);
      }
      if (!sleeper.isClosed) done();
    };
    attempt().catch(onFatal);
  }

  /**
   * Waits until the logs of these topics are downloaded and committed. With `allowIncomplete`, damaged
   * records are skipped, and the result contains a warning for each loss. Rejects with TidemarkError after
   * other damage or a stall.
   */
  async finish(topicIds: readonly TopicId[], allowIncomplete: boolean): Promise<readonly string[]> {
    const { clock, metadata, sleeper } = this.#context;
    const warnings: string[] = [];
    let last = { progress: -1, atMs: 0, cause: '' };
    for (;;) {
      const logs = await this.#poll(topicIds);
      if (logs.length === 0) return warnings;
      const committed = logs.filter(({ isCommitted }) => isCommitted);
      const skipped = logs.flatMap(({ problem, ...log }) => {
        const startOffset = problem?.intactOffset ?? 0;
        if (startOffset <= log.copy.startOffset) return [];
        const loss = `the records of ${log.name} below offset ${startOffset}`;
        if (!allowIncomplete)
          throw notFinished(
            `${problem!.message}. Put the object back, or add --allow-incomplete to give up ${loss}`,
          );
        warnings.push(`${problem!.message}, so ${loss} are not restored.`);
        return { ...log, startOffset };
      });
      if (committed.length + skipped.length > 0)
        orThrow(
          await metadata.submit({ type: 'alterRestoredLogs', committed, skipped }, CONTROLLER_TIMEOUT_MS),
        );

      const progress = logs.reduce((sum, each) => sum + each.progress, 0);
      if (progress !== last.progress)
        last = { progress, atMs: clock.monotonicMs(), cause: `${logs[0]!.name} is not replicated` };
      const failed = logs.find(({ problem }) => problem !== undefined);
      if (failed !== undefined) last.cause = `${failed.name} is not downloaded: ${failed.problem!.message}`;
      if (sleeper.isClosed || clock.monotonicMs() - last.atMs > MAX_STALL_MS)
        throw notFinished(`${last.cause}. Check "tidemark cluster health"`);
      if (committed.length < logs.length) await sleeper.sleep(POLL_MS);
    }
  }

  /** Asks the leaders for the status of each partition whose restore is still pending in the metadata. */
  async #poll(topicIds: readonly TopicId[]): Promise<readonly (PendingLog & Status)[]> {
    const image = await currentImage(this.#context);
    const logs: (PendingLog & Status)[] = [];
    const withLeader: (PendingLog & { leader: BrokerId })[] = [];
    for (const topic of topicIds.flatMap((id) => image.topicById(id) ?? [])) {
      for (const { partition } of topic.partitions) {
        const copy = image.restoredPartition(topic.id, partition)?.copy;
        if (copy === undefined) continue;
        const log = { topicId: topic.id, partition, copy, name: partitionName(topic.name, partition) };
        const leader = leaderOf(topic, partition);
        if (isFailure(leader)) logs.push({ ...log, ...unavailable(leader.message) });
        else withLeader.push({ ...log, leader });
      }
    }
    const ask = async (leader: BrokerId, led: readonly PendingLog[]): Promise<void> => {
      const response = await this.#calls.call(leader, led);
      for (const [at, log] of led.entries())
        logs.push({ ...log, ...(isFailure(response) ? unavailable(response.message) : response[at]!) });
    };
    const byLeader = groupBy(withLeader, ({ leader }) => leader);
    await Promise.all([...byLeader].map(([leader, led]) => ask(leader, led)));
    return logs;
  }

  #localStatus(address: Address): Status {
    const { metadata, replicas } = this.#context;
    const partition = replicas.findPartition({ ...address, topic: undefined });
    if (isFailure(partition)) return unavailable(partition.message);
    const { highWatermark, isLeader, leading, localLog } = partition;
    const followers = leading?.followers() ?? [];
    const copy = metadata.image.restoredPartition(address.topicId, address.partition)?.copy;
    return {
      isCommitted: isLeader && copy !== undefined && highWatermark >= restoredEndOffset(copy),
      progress: followers.reduce<number>(
        (sum, each) => sum + Math.max(0, each.logEndOffset),
        localLog.logEndOffset,
      ),
      problem: this.#problems.get(partition),
    };
  }
}

const notFinished = (why: string): TidemarkError =>
  new TidemarkError(
    'KAFKA_STORAGE_ERROR',
    `The restore is not finished: ${why}. Then run the command again.`,
  );
