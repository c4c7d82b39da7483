// The records of a partition in both tiers, for all readers except followers (Kafka's UnifiedLog). The
// methods are those of `PartitionLog`. Contract: records are read from the disk if it has all that the reader
// needs, and one read never spans both tiers. A reader never passes records that are in neither tier.

import type { InternalBatch, RemoteLogState, RemotePartition, RestoredPartition } from '@tidemark/controller';
import { failure, TidemarkError, type Failure, type LeaderEpoch, type Offset } from '@tidemark/core';
import {
  LeaderEpochCache,
  type AbortedTransaction,
  type CommittedResult,
  type PartitionLog,
  type ReadOptions,
  type ReadResult,
  type TimestampedOffset,
} from '@tidemark/log';
import type { Codecs } from '@tidemark/record';
import type { DeferredResult, RemoteTier, UnifiedReadOptions } from './remote-tier.ts';
import { withoutRolledBack } from './restored-tail.ts';
import { beforeNeededGap } from './thinned-read.ts';
import type { TopicSettings } from './topic-settings.ts';

export interface UnifiedLogHost {
  readonly tier: () => RemoteTier;
  readonly codecs: Codecs;
  /** What the metadata says about the restore that created this partition, if any. It never changes. */
  readonly restored: RestoredPartition | undefined;
  /**
   * Whether this broker is the leader. A leader knows all commits to the remote log, whereas the metadata of
   * a follower can be behind.
   */
  readonly isLeader: () => boolean;
  readonly settings: () => Pick<TopicSettings, 'isRemoteDeleted' | 'tiering'>;
}

type Reading<R> = R | DeferredResult | Promise<R | DeferredResult>;
type LocalRead<R> = (log: PartitionLog, offset: Offset, options: ReadOptions) => R | Promise<R>;
type EpochEnd = ReturnType<PartitionLog['endOffsetForEpoch']>;

const readAll: LocalRead<ReadResult> = (log, offset, options) => log.read(offset, options);
const readCommitted: LocalRead<CommittedResult> = (log, offset, options) =>
  log.readCommitted(offset, options);

const ABORTED_SCAN_BYTES = 1024 * 1024;

export class UnifiedLog {
  readonly name: string;
  readonly producers: PartitionLog['producers'];
  /** Only local segments have search indexes. */
  readonly search: PartitionLog['search'];
  /** The committed state of the remote tier, from the metadata. */
  remote: RemotePartition | undefined;
  /**
   * The state that this leader has sent to the controller, until the outcome is known. Valid while it leads a
   * tiered partition.
   */
  proposed: RemoteLogState | undefined;
  /**
   * The new start offset that retention has sent to the controller without a manifest, until the outcome is
   * known. 0 if there is none.
   */
  expiringEnd = 0;
  /**
   * Set while a new leader has not compared its metadata with the bucket. After a recovery of the metadata,
   * records below the local start may be uploaded although `remote` lacks them, so they do not count as
   * deleted.
   */
  mayLackUploads = false;
  readonly #local: PartitionLog;
  readonly #host: UnifiedLogHost;
  #merged: { readonly sources: readonly unknown[]; readonly epochs: LeaderEpochCache } | undefined;

  constructor(local: PartitionLog, host: UnifiedLogHost) {
    this.name = local.name;
    this.producers = local.producers;
    this.search = local.search;
    this.#local = local;
    this.#host = host;
  }

  /** The first readable offset. */
  get logStartOffset(): Offset {
    if (this.remote === undefined) return this.#local.logStartOffset;
    const { startOffset, endOffset } = this.remote.state;
    return (
      startOffset < endOffset || this.mayLackUploads
        ? startOffset
        : Math.max(startOffset, this.#local.logStartOffset)
    ) as Offset;
  }

  /** The first offset that is readable without the object store. */
  get localLogStartOffset(): Offset {
    return Math.max(this.#local.logStartOffset, this.logStartOffset) as Offset;
  }

  /**
   * The disk has every record from this offset on. Before it, thinning may have left only unfinished and dead
   * jobs.
   */
  get localCompleteFrom(): Offset {
    return Math.max(this.localLogStartOffset, this.#localGapsEnd) as Offset;
  }

  /** The first offset that is not uploaded. */
  get remoteEndOffset(): Offset {
    return Math.max(this.remote?.state.endOffset ?? 0, this.logStartOffset) as Offset;
  }

  /**
   * The lowest end offset that a leader's local log may have, given the uploaded and restored records. A log
   * that has lost records restarts here.
   */
  get minEndOffset(): Offset {
    return Math.max(this.remoteEndOffset, this.#host.restored?.minEndOffset ?? 0) as Offset;
  }

  /**
   * The first offset from `offset` on at which restored records can have schedules that were not in the
   * backup. Undefined if there is none.
   */
  restoredSchedulesFrom(offset: number): Offset | undefined {
    const from = Math.max(offset, this.logStartOffset);
    const tail = this.#host.restored?.tails.find(({ scheduledEndOffset }) => from < scheduledEndOffset);
    return tail && (Math.max(from, tail.fromOffset) as Offset);
  }

  /**
   * Whether the restored records have this batch, which a broker was still writing at the moment of the
   * backup.
   */
  hasRestored({ producerId, producerEpoch, baseSequence }: InternalBatch): boolean {
    const last = this.#host.restored?.internalBatches.find((each) => each.producerId === producerId);
    if (last === undefined) return false;
    return producerEpoch === last.producerEpoch
      ? baseSequence === last.baseSequence
      : producerEpoch < last.producerEpoch;
  }

  /** A commit whose outcome is not known yet removes records below this offset. See `proposed`. */
  get proposedRemovalEnd(): number {
    const { proposed, remote, expiringEnd } = this;
    const thins = proposed !== undefined && proposed.thinningCount > (remote?.state.thinningCount ?? 0);
    return Math.max(expiringEnd, proposed?.startOffset ?? 0, thins ? proposed.localGapsEnd : 0);
  }

  /** Whether records have left the disk that the metadata does not know as uploaded. */
  get lacksUploads(): boolean {
    return this.remoteEndOffset < this.localCompleteFrom;
  }

  get hasRemoteRecords(): boolean {
    return this.remoteEndOffset > this.logStartOffset;
  }

  get logEndOffset(): Offset {
    return this.#local.logEndOffset;
  }

  get nextOffset(): Offset {
    return this.#local.nextOffset;
  }

  /**
   * The size of both tiers together. Records that are in both count once, which makes the result an estimate.
   */
  get sizeBytes(): number {
    if (this.remote === undefined) return this.#local.sizeBytes;
    return this.remote.state.sizeBytes + this.#local.sizeFrom(this.remote.state.endOffset).estimatedBytes;
  }

  lastStableOffset(highWatermark: Offset): Offset {
    const local = this.#local.lastStableOffset(highWatermark);
    if (this.remote === undefined) return local;
    // The result must not be below the start of the partition. The controller commits a new start offset
    // before the local log applies it.
    return Math.max(local, Math.min(this.remote.state.startOffset, highWatermark)) as Offset;
  }

  read(offset: Offset, options: UnifiedReadOptions): Reading<ReadResult> {
    return this.#read(offset, options, readAll);
  }

  readCommitted(offset: Offset, options: UnifiedReadOptions): Reading<CommittedResult> {
    return this.#read(offset, options, readCommitted);
  }

  async abortedTransactions(from: Offset, upTo: Offset): Promise<readonly AbortedTransaction[]> {
    // Query the local tier first, as the lookups by time do too. Records that leave the disk in the meantime
    // are then found in the remote tier.
    const local = await this.#local.abortedTransactions(from, upTo);
    if (this.remote === undefined) return local;
    const byMarker = new Map(local.map((each) => [each.lastOffset, each]));
    const endOffset = this.#remoteOnlyEnd(upTo);
    for (let offset = Math.max(from, this.logStartOffset) as Offset; offset < endOffset;) {
      const read = await this.readCommitted(offset, {
        upTo: this.logEndOffset,
        maxBytes: ABORTED_SCAN_BYTES,
        atLeastOne: true,
      });
      if (!read.ok) throw TidemarkError.from(read);
      for (const each of read.aborted) if (each.firstOffset < upTo) byMarker.set(each.lastOffset, each);
      if (read.sizeBytes === 0) break;
      offset = read.nextOffset;
    }
    return [...byMarker.values()].sort((one, other) => one.lastOffset - other.lastOffset);
  }

  async offsetForTimestamp(timestampMs: number, upTo: Offset): Promise<TimestampedOffset | undefined> {
    const local = await this.#local.offsetForTimestamp(timestampMs, upTo, this.logStartOffset);
    const remote =
      this.remote &&
      (await this.#host.tier().offsetForTimestamp(this.remote, timestampMs, this.#remoteOnlyEnd(upTo)));
    if (remote === undefined && this.lacksUploads) throw TidemarkError.from(this.#gapFailure());
    return remote ?? local;
  }

  async maxTimestamp(upTo: Offset): Promise<TimestampedOffset | undefined> {
    const local = await this.#local.maxTimestamp(upTo, this.logStartOffset);
    if (this.remote === undefined) return local;
    const remoteMs = await this.#host
      .tier()
      .maxTimestamp(this.remote, local?.timestampMs ?? 0, this.#remoteOnlyEnd(upTo));
    return remoteMs === undefined ? local : this.offsetForTimestamp(remoteMs, upTo);
  }

  get leaderEpochs(): PartitionLog['leaderEpochs'] {
    return this.#epochs?.entries ?? this.#local.leaderEpochs;
  }

  epochAt(offset: Offset): LeaderEpoch | undefined {
    const epoch = this.#epochs?.epochAt(offset) ?? -1;
    return epoch < 0 ? this.#local.epochAt(offset) : (epoch as LeaderEpoch);
  }

  /**
   * Whether the record that was appended at `offset` in `leaderEpoch` is lost, so that its offset belongs to
   * another epoch now. The result is false if the caller knows no epoch (-1), or if retention has deleted the
   * offset.
   */
  isReplaced(offset: number, leaderEpoch = -1): boolean {
    return leaderEpoch >= 0 && (this.epochAt(offset as Offset) ?? leaderEpoch) !== leaderEpoch;
  }

  /**
   * Returns the offset up to which this log still has the records that the leader of `leaderEpoch` had. For
   * the epoch -1, it returns the log end offset.
   */
  keptEndOffset(leaderEpoch = -1): Offset {
    return this.endOffsetForEpoch(leaderEpoch as LeaderEpoch)?.endOffset ?? this.logEndOffset;
  }

  endOffsetForEpoch(epoch: LeaderEpoch): EpochEnd {
    return (
      (this.#epochs?.endOffsetFor(epoch, this.logEndOffset) as EpochEnd) ??
      this.#local.endOffsetForEpoch(epoch)
    );
  }

  /**
   * Returns whether a new leader must discard its local log, so that no uploaded offset is used for a
   * different record. That is the case if the log ends below `minEndOffset`, or if it diverges from the end
   * of the remote log, which is possible only after an unclean election.
   */
  conflictsWithRemote(isUncleanlyElected: boolean): boolean {
    if (this.#local.nextOffset < this.minEndOffset) return true;
    if (this.remote === undefined) return false;
    const { endOffset, epochs } = this.remote.state;
    if (!isUncleanlyElected || epochs.length === 0 || this.#local.logStartOffset >= endOffset) return false;
    return this.#local.epochAt((endOffset - 1) as Offset) !== epochs.at(-1)!.epoch;
  }

  #read<R extends ReadResult>(
    offset: Offset,
    options: UnifiedReadOptions,
    readLocal: LocalRead<R>,
  ): Reading<R> {
    if (this.#mayBeThinned(offset)) return this.#readThinned(offset, options, readLocal);
    if (!this.#isBelowLocal(offset)) {
      const reading = readLocal(this.#local, offset, options);
      if (!(reading instanceof Promise)) return reading;
      // Local retention may have removed the offset during the read. In that case, read again from the right
      // tier.
      return reading.then((read) =>
        this.#isBelowLocal(offset) || this.#mayBeThinned(offset)
          ? this.#read(offset, options, readLocal)
          : read,
      );
    }
    return this.#readOffloaded(offset, options);
  }

  #readOffloaded(offset: Offset, options: UnifiedReadOptions): Reading<never> {
    if (offset < this.remoteEndOffset) return this.#readRemote(offset, options);
    if (this.#host.isLeader())
      return this.#host.tier().failRead(this.name, offset, this.#gapFailure(), options.mayDefer === true);
    return failure(
      'NOT_LEADER_OR_FOLLOWER',
      `this broker does not know yet that offset ${offset} of ${this.name} was uploaded`,
    );
  }

  async #readThinned<R extends ReadResult>(
    offset: Offset,
    options: UnifiedReadOptions,
    readLocal: LocalRead<R>,
  ): Promise<R | DeferredResult> {
    const { nextNeeded } = options;
    if (nextNeeded === undefined) return this.#readOffloaded(offset, options);
    const read = await readLocal(this.#local, offset, options);
    if (!this.#mayBeThinned(offset)) return this.#read(offset, options, readLocal);
    const isNeeded = (from: number, to: number): boolean =>
      nextNeeded(from) < Math.min(to, this.#localGapsEnd);
    const usable = read.ok ? beforeNeededGap(read, offset, isNeeded, this.#host.codecs) : undefined;
    return (usable as R | undefined) ?? this.#readOffloaded(offset, options);
  }

  get #localGapsEnd(): number {
    const { thinning, nextOffset } = this.#local;
    if (this.#host.settings().isRemoteDeleted === true) return 0;
    return Math.max(this.remote?.state.localGapsEnd ?? 0, Math.min(thinning.offloadedEnd, nextOffset));
  }

  #mayBeThinned(offset: Offset): boolean {
    return offset < this.#localGapsEnd && offset >= this.localLogStartOffset;
  }

  #readRemote(offset: Offset, options: UnifiedReadOptions): Reading<never> {
    const { tier, restored, codecs } = this.#host;
    const visible = (read: DeferredResult): DeferredResult =>
      read.ok && restored !== undefined ? withoutRolledBack(read, offset, restored.tails, codecs) : read;
    return options.mayDefer === true
      ? visible(tier().tryRead(this.remote!, offset, options))
      : tier().read(this.remote!, offset, options).then(visible);
  }

  #gapFailure(): Failure {
    const remedy =
      this.#host.settings().tiering === undefined
        ? 'save them with `tidemark restore TOPIC --as NAME`, and set remote.log.delete.on.disable=true to continue without them'
        : '`tidemark cluster health` has the details';
    return failure(
      'KAFKA_STORAGE_ERROR',
      `offsets ${this.remoteEndOffset} to ${this.localCompleteFrom - 1} of ${this.name} have left the disk, but the metadata knows of no upload: ${remedy}`,
    );
  }

  #isBelowLocal(offset: Offset): boolean {
    return offset < this.#local.logStartOffset && offset >= this.logStartOffset;
  }

  #remoteOnlyEnd(upTo: Offset): number {
    return Math.min(upTo, Math.max(this.#local.logStartOffset, this.#localGapsEnd), this.remoteEndOffset);
  }

  /** The leader epochs of both tiers. Undefined if there is no remote one. */
  get #epochs(): LeaderEpochCache | undefined {
    if (this.remote === undefined) return undefined;
    const { leaderEpochs, logStartOffset } = this.#local;
    const sources = [this.remote, logStartOffset, leaderEpochs.at(-1)];
    if (this.#merged?.sources.every((source, at) => source === sources[at]) !== true) {
      const earlier = this.remote.state.epochs.filter(({ startOffset }) => startOffset < logStartOffset);
      this.#merged = { sources, epochs: new LeaderEpochCache([...earlier, ...leaderEpochs]) };
    }
    return this.#merged.epochs;
  }
}
