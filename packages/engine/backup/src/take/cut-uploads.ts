// Has the leaders upload the records below a cut, and waits until the controller has committed them.

import { listOf, optional, struct, type CodecValue } from '@tidemark/codec';
import { topicConfigOf } from '@tidemark/config';
import type { MetadataImage } from '@tidemark/controller';
import { isFailure, partitionName, TidemarkError, type BrokerId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, leaderOf, type BrokerCalls } from '@tidemark/replica';
import type { BackupContext } from '../backup-context.ts';
import { partitionId, unsigned } from '../backup-format.ts';
import type { ClusterCut, PartitionCut } from './cluster-cut.ts';

/** After this time, a new cut is more useful than this one. */
const MAX_WAIT_MS = 3_600_000;

const requestCodec = listOf(struct({ ...partitionId, endOffset: unsigned }));
/** Undefined if the broker is not the leader, or does not know its high watermark yet. */
const responseCodec = listOf(optional(struct({ lastStableOffset: unsigned, highWatermark: unsigned })));
type UploadRequest = CodecValue<typeof requestCodec>;
type UploadResponse = CodecValue<typeof responseCodec>;

interface AwaitedUpload {
  readonly cut: PartitionCut;
  readonly name: string;
  readonly prefix: string;
  endOffset: number;
  /** `endOffset` is still to be moved behind the markers of the transactions that were being committed. */
  lacksMarkers: boolean;
  isUnstable: boolean;
}

export class CutUploads {
  /** What the running backup waits for. */
  delay: string | undefined;
  readonly #context: BackupContext;
  readonly #calls: BrokerCalls<UploadRequest, UploadResponse>;

  constructor(context: BackupContext) {
    this.#context = context;
    this.#calls = brokerCalls(context.calls, {
      kind: requestKinds.backupUploads,
      timeoutMs: context.settings.requestTimeoutMs,
      request: requestCodec,
      response: () => responseCodec,
      handle: (request) => Promise.resolve(request.map((each) => this.#uploadLocal(each))),
    });
  }

  /** Resolves with the uploaded partitions. Skips partitions that are not tiered or stop uploading. Rejects with TidemarkError. */
  async upload({ image, partitions }: ClusterCut): Promise<ReadonlySet<PartitionCut>> {
    const { clock, metadata, settings, sleeper } = this.#context;
    const endMs = clock.monotonicMs() + MAX_WAIT_MS;
    const uploaded = new Set<PartitionCut>();
    let awaited = partitions.flatMap((cut): AwaitedUpload[] => {
      const prefix = image.remoteTopic(cut.topicId)?.prefix;
      if (prefix === undefined) return [];
      const name = partitionName(image.topicById(cut.topicId)!.name, cut.partition);
      const lacksMarkers = cut.open.some(({ outcome }) => outcome === 'committing');
      return [{ cut, name, prefix, endOffset: cut.highWatermark, lacksMarkers, isUnstable: false }];
    });
    try {
      for (;;) {
        for (const each of awaited) if (isUploaded(metadata.image, each)) uploaded.add(each.cut);
        awaited = awaited.filter((each) => !uploaded.has(each.cut) && this.#isUploading(each));
        const [first] = awaited;
        if (first === undefined) return uploaded;
        await this.#request(awaited);
        this.delay = `${first.name} is not uploaded up to offset ${first.endOffset}${first.isUnstable ? ', because it has an open transaction' : ''}`;
        await sleeper.sleep(settings.taskIntervalMs);
        if (sleeper.isClosed || clock.monotonicMs() >= endMs)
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

  /** A leader that does not respond is asked again in the next round. */
  async #request(awaited: readonly AwaitedUpload[]): Promise<void> {
    const { image } = this.#context.metadata;
    const byLeader = new Map<BrokerId, AwaitedUpload[]>();
    for (const each of awaited) {
      const leader = leaderOf(image.topicById(each.cut.topicId), each.cut.partition);
      // The next cut holds the partition back, and does not wait for it.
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
        if (ends.highWatermark < each.endOffset)
          throw new TidemarkError(
            'OFFSET_OUT_OF_RANGE',
            `${each.name} has lost records in an unclean election`,
          );
        each.isUnstable = ends.lastStableOffset < each.endOffset;
        if (!each.lacksMarkers || each.isUnstable) continue;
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
    return { lastStableOffset: partition.lastStableOffset, highWatermark: partition.highWatermark };
  }
}

/** A restored partition uses the manifest of its source at first, which a later restore would not find. */
function isUploaded(image: MetadataImage, { cut, prefix, endOffset, lacksMarkers }: AwaitedUpload): boolean {
  const state = image.remoteLog(cut.topicId, cut.partition);
  return !lacksMarkers && state?.manifest?.key.startsWith(prefix) === true && state.endOffset >= endOffset;
}
