// Asks the partition leaders to copy their logs to the object store up to the backup's offsets (the cut), and
// collects the results for the manifest.

import { listOf } from '@tidemark/codec';
import { historyOf, type LogCopy } from '@tidemark/controller';
import {
  failure,
  groupBy,
  isFailure,
  partitionName,
  TidemarkError,
  type BrokerId,
  type Failure,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls, type Partition } from '@tidemark/replica';
import { currentImage } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import type { BackupManifest, PartitionCut } from '../backup-format.ts';
import { readIntactBackup } from '../restore/stored-backups.ts';
import type { ClusterCut } from '../take/cluster-cut.ts';
import { BackupScope } from './backup-scope.ts';
import { emptyCopy } from './copy-format.ts';
import { DamagedCopies } from './damaged-copies.ts';
import {
  copyRequestCodec,
  copyStatusCodec,
  LedCopies,
  type CopyRequest,
  type CopyStatus,
  type RequestedCopy,
} from './led-copies.ts';
import type { Transfers } from './transfers.ts';

const TIMEOUT_MS = 10_000;
/**
 * How long a leader waits for its copies to finish before it responds that they are still running. The
 * coordinating broker then polls again.
 */
const POLL_MS = 1_000;
const RETRY_BACKOFF_MS = 200;

export interface CopiedLogs {
  readonly topics: BackupManifest['copiedTopics'];
  /**
   * Map from each partition that needs a copy to the finished copy or its failure. A partition whose copy
   * failed and whose topic was deleted meanwhile is left out.
   */
  readonly partitions: ReadonlyMap<PartitionCut, LogCopy | Failure>;
}

interface AwaitedCopy extends RequestedCopy {
  readonly name: string;
  readonly settle: (outcome: LogCopy | Failure) => void;
}

export class LogCopies {
  /** A message for operators that names a partition whose copy the running backup is waiting for. */
  delay: string | undefined;
  readonly damaged = new DamagedCopies();
  readonly #context: BackupContext;
  readonly #led: LedCopies;
  readonly #calls: BrokerCalls<CopyRequest, readonly CopyStatus[]>;

  constructor(context: BackupContext, transfers: Transfers) {
    this.#context = context;
    this.#led = new LedCopies(context, transfers);
    this.#calls = brokerCalls(context.calls, {
      kind: requestKinds.backupCopies,
      timeoutMs: TIMEOUT_MS,
      request: copyRequestCodec,
      response: () => listOf(copyStatusCodec),
      handle: (request) => this.#led.serve(request, POLL_MS),
    });
  }

  /**
   * Protects a partition's records from removal until they are copied. Call this method for each partition
   * that this broker leads, while commits are frozen for the backup.
   */
  hold(partition: Partition): void {
    this.#led.hold(partition);
  }

  /**
   * Copies the logs of all backed-up topics that are not tiered. Call this method right after the controller
   * has registered the backup `prefix`. If `tieredFrom` returns an offset for a tiered partition, that
   * partition is copied too, from that offset on. Rejects with ObjectStoreError or TidemarkError.
   */
  async copy(
    { image, partitions: cuts }: Pick<ClusterCut, 'image' | 'partitions'>,
    prefix: string,
    tieredFrom: (cut: PartitionCut) => number | undefined = () => undefined,
  ): Promise<CopiedLogs> {
    const scope = new BackupScope(this.#context.config, image);
    const copied = new Set([...image.topics()].filter((topic) => scope.isCopied(topic)));
    const { backupMs, previous } = await this.#previousCopies(prefix);
    const partitions = new Map<PartitionCut, LogCopy | Failure>();
    const awaited: (AwaitedCopy & { leader: BrokerId })[] = [];
    for (const cut of cuts) {
      const topic = image.topicById(cut.topicId)!;
      const fromOffset = copied.has(topic) ? 0 : tieredFrom(cut);
      if (fromOffset === undefined) continue;
      if (cut.highWatermark === 0) {
        partitions.set(cut, emptyCopy(0));
        continue;
      }
      awaited.push({
        ...cut,
        leader: topic.partitions[cut.partition]!.leader as BrokerId,
        fromOffset,
        previous: previous.get(partitionName(cut.topicId, cut.partition)),
        damagedKeys: this.damaged.beginRepair(cut, prefix),
        name: partitionName(topic.name, cut.partition),
        settle: (outcome) => partitions.set(cut, outcome),
      });
    }
    const byLeader = groupBy(awaited, ({ leader }) => leader);
    await Promise.all([...byLeader].map(([leader, led]) => this.#await(leader, prefix, backupMs, led)));
    this.delay = undefined;
    // Ignore the failed copies of topics that were deleted in the meantime. Otherwise, an application that
    // keeps creating and deleting topics could make every backup fail.
    for (const [cut, outcome] of partitions) {
      if (!isFailure(outcome) || this.#context.metadata.image.topicById(cut.topicId) !== undefined) continue;
      partitions.delete(cut);
      copied.delete(image.topicById(cut.topicId)!);
    }
    return {
      partitions,
      topics: [...copied].map((each) => ({ topicId: each.id, retention: scope.retention(each) })),
    };
  }

  /**
   * Returns the start time of the running backup, and the log copies of the latest complete backup, which the
   * new copies extend. The result cannot become stale, because no earlier backup can complete once this
   * backup has begun.
   */
  async #previousCopies(
    prefix: string,
  ): Promise<{ readonly backupMs: number; readonly previous: ReadonlyMap<string, LogCopy | undefined> }> {
    const image = await currentImage(this.#context);
    const [begun, latest] = [image.backups().at(-1), image.latestBackup];
    if (begun?.prefix !== prefix)
      throw new TidemarkError('INVALID_UPDATE_VERSION', 'Another broker has begun a later backup.');
    // Treat a damaged manifest as absent, so that a damaged backup does not prevent the next backup.
    const backup = latest && (await readIntactBackup(this.#context.scanner.store, latest.prefix));
    const stored = backup?.manifest.partitions ?? [];
    const previous = new Map(stored.map((each) => [partitionName(each.topicId, each.partition), each.copy]));
    return { backupMs: begun.startedMs, previous };
  }

  async #await(
    leader: BrokerId,
    prefix: string,
    backupMs: number,
    led: readonly AwaitedCopy[],
  ): Promise<void> {
    const { clock, metadata, settings, sleeper } = this.#context;
    const endMs = clock.monotonicMs() + settings.maxLogCopyMs;
    const reasonToStop = ({ topicId, partition, leaderEpoch }: AwaitedCopy): string | undefined => {
      const { image } = metadata;
      if (sleeper.isClosed || image.backups().at(-1)?.prefix !== prefix) return 'the backup was given up';
      if (image.topicById(topicId)?.partitions[partition]!.leaderEpoch !== leaderEpoch)
        return 'it has a new leader';
      if (clock.monotonicMs() < endMs) return undefined;
      return `broker ${leader} has not finished within ${settings.maxLogCopyMs} ms. The next backup continues the copy`;
    };
    for (let awaited = led; awaited.length > 0;) {
      this.delay = `the records of ${awaited[0]!.name} are still being copied`;
      const response = await this.#calls.call(leader, {
        history: historyOf(prefix),
        backupMs,
        partitions: awaited,
      });
      if (isFailure(response)) await sleeper.sleep(RETRY_BACKOFF_MS);
      const code = clock.monotonicMs() < endMs ? 'OFFSET_NOT_AVAILABLE' : 'REQUEST_TIMED_OUT';
      const running: AwaitedCopy[] = [];
      for (const [at, each] of awaited.entries()) {
        const { copy, error = reasonToStop(each) } = (isFailure(response) ? undefined : response[at]) ?? {};
        if (copy === undefined && error === undefined) running.push(each);
        else each.settle(copy ?? failure(code, `${each.name} is not copied: ${error}`));
      }
      awaited = running;
    }
  }
}
