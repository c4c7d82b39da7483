// Makes the leaders of tiered partitions upload all records below a backup's offsets (the cut), and waits
// until the controller has committed the uploads.
//
// Tiered storage cannot upload the records of an open transaction. If a transaction does not end soon, the
// caller is told to copy those records into the backup instead.

import { flag, listOf, optional, struct, type CodecValue } from '@tidemark/codec';
import { topicConfigOf } from '@tidemark/config';
import type { MetadataImage } from '@tidemark/controller';
import { invariant, isFailure, partitionName, TidemarkError, type BrokerId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, leaderOf, type BrokerCalls } from '@tidemark/replica';
import type { BackupContext } from '../backup-context.ts';
import { partitionId, unsigned } from '../backup-format.ts';
import type { ClusterCut, PartitionCut } from './cluster-cut.ts';
import type { FailingCopies } from './failing-copies.ts';

/**
 * How long a backup waits for uploads. After this time the attempt fails, because starting over from a more
 * recent moment is more useful.
 */
const MAX_WAIT_MS = 3_600_000;
/**
 * How many task intervals uploads may keep failing before the backup attempt gives up. The time must exceed
 * the uploads' retry backoff, because an upload reports its last error until its next attempt.
 */
const MAX_FAILING_INTERVALS = 30;
/**
 * How long a backup waits for open transactions to end. Most end within this time, so their records can be
 * uploaded normally and need no separate copy.
 */
const TRANSACTION_WAIT_MS = 2_000;

const requestCodec = listOf(struct({ ...partitionId, endOffset: unsigned }));
/**
 * Encodes a leader's upload status for each requested partition. An entry is undefined if the broker is not
 * the leader or does not know its high watermark yet.
 */
const responseCodec = listOf(
  optional(struct({ lastStableOffset: unsigned, highWatermark: unsigned, isFailing: flag })),
);
type UploadRequest = CodecValue<typeof requestCodec>;
type UploadResponse = CodecValue<typeof responseCodec>;

interface AwaitedUpload {
  readonly cut: PartitionCut;
  readonly name: string;
  readonly prefix: string;
  endOffset: number;
  /**
   * True while `endOffset` still has to be raised to include the commit markers of the transactions that were
   * committing at the moment of the backup.
   */
  lacksMarkers: boolean;
  /**
   * The offset from which the backup must copy the records itself. The field is set if an open transaction
   * blocks the uploads.
   */
  copyFrom?: number;
  /**
   * The time, on the monotonic clock, since which the partition's leader has been reporting failed uploads.
   */
  failingSinceMs?: number | undefined;
}

export class CutUploads {
  /** A message for operators that names a partition whose upload the running backup is waiting for. */
  delay: string | undefined;
  readonly #context: BackupContext;
  readonly #failing: FailingCopies;
  readonly #calls: BrokerCalls<UploadRequest, UploadResponse>;

  constructor(context: BackupContext, failing: FailingCopies) {
    this.#failing = failing;
    this.#context = context;
    this.#calls = brokerCalls(context.calls, {
      kind: requestKinds.backupUploads,
      timeoutMs: context.settings.requestTimeoutMs,
      request: requestCodec,
      response: () => responseCodec,
      handle: (request) => Promise.resolve(request.map((each) => this.#uploadLocal(each))),
    });
  }

  /**
   * Waits for the uploads of all tiered partitions. Resolves with a map from each uploaded partition to the
   * offset from which the backup must still copy it, or to undefined if the uploads are sufficient.
   * Partitions whose tiering is switched off meanwhile are left out. Rejects with TidemarkError.
   */
  async upload({ image, partitions }: ClusterCut): Promise<ReadonlyMap<PartitionCut, number | undefined>> {
    const { clock, metadata, settings, sleeper } = this.#context;
    const startMs = clock.monotonicMs();
    const uploaded = new Map<PartitionCut, number | undefined>();
    let awaited = partitions.flatMap((cut): AwaitedUpload[] => {
      const prefix = image.remoteTopic(cut.topicId)?.prefix;
      if (prefix === undefined) return [];
      const name = partitionName(image.topicById(cut.topicId)!.name, cut.partition);
      const lacksMarkers = cut.open.some(({ outcome }) => outcome === 'committing');
      const upload = { cut, name, prefix, endOffset: cut.highWatermark, lacksMarkers };
      if (hasPrepared(cut)) stopAtOpenTransactions(upload);
      return [upload];
    });
    try {
      for (;;) {
        for (const each of awaited)
          if (isUploaded(metadata.image, each)) uploaded.set(each.cut, each.copyFrom);
        awaited = awaited.filter((each) => !uploaded.has(each.cut) && this.#isUploading(each));
        const [first] = awaited;
        if (first === undefined) return uploaded;
        await this.#request(awaited, clock.monotonicMs() < startMs + TRANSACTION_WAIT_MS);
        this.delay = `${first.name} is not uploaded up to offset ${first.endOffset}`;
        await sleeper.sleep(settings.taskIntervalMs);
        const failedBeforeMs = clock.monotonicMs() - MAX_FAILING_INTERVALS * settings.taskIntervalMs;
        const isStuck = awaited.every(({ failingSinceMs = Infinity }) => failingSinceMs < failedBeforeMs);
        if (!isStuck && !sleeper.isClosed && clock.monotonicMs() < startMs + MAX_WAIT_MS) continue;
        this.#failing.skip(awaited.map(({ cut }) => cut));
        throw new TidemarkError('REQUEST_TIMED_OUT', this.delay);
      }
    } finally {
      this.delay = undefined;
    }
  }

  #isUploading({ cut: { topicId }, prefix }: AwaitedUpload): boolean {
    const { config, metadata } = this.#context;
    const topic = metadata.image.topicById(topicId);
    if (topic === undefined || metadata.image.remoteTopic(topicId)?.prefix !== prefix) return false;
    return !topicConfigOf(config, topic.configs).get('remote.log.copy.disable');
  }

  /**
   * Asks the leaders to upload, and updates `awaited` from their responses. A leader that does not respond is
   * asked again in the next round.
   */
  async #request(awaited: readonly AwaitedUpload[], isPatient: boolean): Promise<void> {
    const { image } = this.#context.metadata;
    const byLeader = new Map<BrokerId, AwaitedUpload[]>();
    for (const each of awaited) {
      const leader = leaderOf(image.topicById(each.cut.topicId), each.cut.partition);
      // Fail this attempt rather than wait for a leader. The next attempt treats the partition as offline,
      // and carries it over from the previous backup.
      if (isFailure(leader))
        throw new TidemarkError('LEADER_NOT_AVAILABLE', `${each.name} has lost its leader`);
      if (!byLeader.has(leader)) byLeader.set(leader, []);
      byLeader.get(leader)!.push(each);
    }
    const request = async (leader: BrokerId, led: readonly AwaitedUpload[]): Promise<void> => {
      const response = await this.#calls.call(
        leader,
        led.map(({ cut, endOffset }) => ({ ...cut, endOffset })),
      );
      if (isFailure(response)) return;
      for (const [at, each] of led.entries()) {
        const ends = response[at];
        if (ends === undefined) continue;
        each.failingSinceMs = ends.isFailing
          ? (each.failingSinceMs ?? this.#context.clock.monotonicMs())
          : undefined;
        if (ends.highWatermark < each.endOffset)
          throw new TidemarkError(
            'OFFSET_OUT_OF_RANGE',
            `${each.name} has lost records in an unclean election`,
          );
        const isUnstable = ends.lastStableOffset < each.endOffset;
        if (isUnstable && !isPatient) stopAtOpenTransactions(each);
        if (!each.lacksMarkers || isUnstable) continue;
        each.lacksMarkers = false;
        each.endOffset = ends.highWatermark;
      }
    };
    await Promise.all([...byLeader].map(([leader, led]) => request(leader, led)));
  }

  #uploadLocal({ topicId, partition: index, endOffset }: UploadRequest[number]): UploadResponse[number] {
    const { remoteLogs, replicas } = this.#context;
    const partition = replicas.findPartition({ topic: undefined, topicId, partition: index });
    if (isFailure(partition) || partition.leading?.isHighWatermarkKnown !== true) return undefined;
    remoteLogs.uploadBelow(partition, endOffset);
    const { lastStableOffset, highWatermark } = partition;
    return { lastStableOffset, highWatermark, isFailing: remoteLogs.isUploadFailing(partition) };
  }
}

export const hasPrepared = ({ open }: PartitionCut): boolean =>
  open.some(({ outcome }) => outcome === 'prepared');

/**
 * Returns the offset from which a copy covers all open transactions of a partition. `unscheduledOffset` is
 * included because a transaction's scheduled records can precede its first batch.
 */
export const unstableOffset = ({ open, unscheduledOffset }: PartitionCut): number =>
  Math.min(unscheduledOffset, ...open.map(({ firstOffset }) => firstOffset));

function stopAtOpenTransactions(upload: AwaitedUpload): void {
  const { highWatermark, open } = upload.cut;
  upload.lacksMarkers = false;
  upload.endOffset = Math.min(highWatermark, ...open.map(({ firstOffset }) => firstOffset));
  upload.copyFrom = unstableOffset(upload.cut);
  invariant(upload.copyFrom <= upload.endOffset, 'the copy leaves no gap after the uploads');
}

/**
 * Returns true if the partition is uploaded up to `endOffset` under its own prefix. The prefix matters
 * because a restored partition initially points to the source cluster's manifest, which a later restore would
 * not find.
 */
function isUploaded(image: MetadataImage, { cut, prefix, endOffset, lacksMarkers }: AwaitedUpload): boolean {
  const state = image.remoteLog(cut.topicId, cut.partition);
  return !lacksMarkers && state?.manifest?.key.startsWith(prefix) === true && state.endOffset >= endOffset;
}
