// Reads the internal topics from their leaders, up to a backup's offsets (the cut).
//
// Compaction must not pass the cut until a partition has been read. Otherwise, it could remove a record in
// favor of a newer record above the cut, and the backup would contain neither. Nor may it remove the
// tombstone of a record that the backup has already read.

import { struct, text, type CodecValue, type FieldCodec } from '@tidemark/codec';
import {
  failure,
  isFailure,
  TRANSACTIONS_TOPIC,
  type Failure,
  type LeaderEpoch,
  type Offset,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { RecordCursor } from '@tidemark/record';
import {
  brokerCalls,
  readPartition,
  type BrokerCalls,
  type Partition,
  type RecordRemovalKind,
  type RetentionHolder,
} from '@tidemark/replica';
import { orThrow } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import {
  partitionId,
  STATE_TOPICS,
  stateRecordsCodec,
  unsigned,
  type StateRecord,
} from '../backup-format.ts';
import type { ClusterCut, PartitionCut } from './cluster-cut.ts';
import { AllRecords, LatestRecords } from './latest-records.ts';

/**
 * The size of each read from the log. It is small so that the broker can serve other requests between reads.
 */
const READ_BYTES = 128 * 1024;
const READS_PER_CALL = 128;
const RESPONSE_BYTES = 2 * 1024 * 1024;
/**
 * How long a backup may block compaction. The limit lets compaction continue if the backup fails before it
 * has read the partition.
 */
const MAX_HOLD_MS = 600_000;

/**
 * Selects the records that a read returns:
 * - `state`: the last record of each key. Compaction is blocked until this read ends, so it works only once
 *   per backup.
 * - `keys`: the last record of each key, including all tombstones that compaction has not removed yet.
 * - `history`: every record that compaction has not removed yet.
 */
type ReadMode = 'history' | 'keys' | 'state';

const requestCodec = struct({
  mode: text as FieldCodec<ReadMode>,
  ...partitionId,
  leaderEpoch: unsigned,
  highWatermark: unsigned,
  offset: unsigned,
});
const responseCodec = struct({ records: stateRecordsCodec, nextOffset: unsigned });
type StateRequest = CodecValue<typeof requestCodec>;
type StateResponse = CodecValue<typeof responseCodec>;

interface Hold {
  readonly leaderEpoch: number;
  readonly offset: number;
  /** The values that the tombstones below this offset delete were already gone when the hold began. */
  readonly firstDirtyOffset: number;
  /** The time, on the monotonic clock, at which this hold on compaction expires. */
  readonly untilMs: number;
}

export class StateReader implements RetentionHolder {
  readonly name = 'a backup of the cluster';
  readonly #context: BackupContext;
  readonly #calls: BrokerCalls<StateRequest, StateResponse>;
  readonly #holds = new WeakMap<Partition, Hold>();

  constructor(context: BackupContext) {
    this.#context = context;
    this.#calls = brokerCalls(context.calls, {
      kind: requestKinds.backupStates,
      timeoutMs: 30_000,
      request: requestCodec,
      response: () => responseCodec,
      handle: (request) => this.#readLocal(request),
    });
  }

  /**
   * Keeps the compaction of an internal partition below its current high watermark until the backup has read
   * it. Call this method while commits are frozen for the backup.
   */
  hold(partition: Partition): void {
    const { topic, leaderEpoch, highWatermark: offset, log, localLog } = partition;
    if (!STATE_TOPICS.includes(topic) || topic === TRANSACTIONS_TOPIC || offset === log.logStartOffset)
      return;
    // An earlier attempt with the same cut may still be reading.
    const earlier = this.#validHold(partition);
    this.#holds.set(partition, {
      leaderEpoch,
      offset,
      firstDirtyOffset: earlier?.offset === offset ? earlier.firstDirtyOffset : localLog.firstDirtyOffset,
      untilMs: this.#context.clock.monotonicMs() + MAX_HOLD_MS,
    });
  }

  neededFrom(partition: Partition, _from: Offset, removal: RecordRemovalKind): number {
    const hold = removal === 'compaction' ? this.#validHold(partition) : undefined;
    if (hold === undefined) return Infinity;
    // Each hold allows one cleaning, so that the log stays short while one attempt after another fails. Only
    // a second cleaning could remove the tombstones of the values that the first one has removed.
    const { firstDirtyOffset, logStartOffset } = partition.localLog;
    return firstDirtyOffset > hold.firstDirtyOffset ? logStartOffset : hold.offset;
  }

  /**
   * Yields the records of an internal partition up to its high watermark at the moment of the backup. Rejects
   * with TidemarkError.
   */
  async *read(
    { image }: ClusterCut,
    cut: PartitionCut,
    mode: ReadMode,
    from = cut.startOffset,
  ): AsyncGenerator<readonly StateRecord[]> {
    for (let offset = from; offset < cut.highWatermark;) {
      const response = orThrow(
        await this.#calls.callLeader(image.topicById(cut.topicId), cut.partition, { ...cut, mode, offset }),
      );
      yield response.records;
      offset = response.nextOffset;
    }
  }

  #validHold(partition: Partition): Hold | undefined {
    const hold = this.#holds.get(partition);
    const isValid =
      hold?.leaderEpoch === partition.leaderEpoch && this.#context.clock.monotonicMs() < hold.untilMs;
    return isValid ? hold : undefined;
  }

  async #readLocal(request: StateRequest): Promise<StateResponse | Failure> {
    const { codecs, replicas, sleeper } = this.#context;
    const { topicId, leaderEpoch, highWatermark, mode } = request;
    const partition = replicas.findPartition({ topic: undefined, topicId, partition: request.partition });
    if (isFailure(partition)) return partition;
    const latest =
      mode === 'history'
        ? new AllRecords()
        : new LatestRecords(mode === 'state' && request.offset <= partition.log.logStartOffset);
    const cursor = new RecordCursor({ codecs });
    let offset = Math.max(request.offset, partition.log.logStartOffset) as Offset;
    for (
      let reads = 0;
      offset < highWatermark && reads < READS_PER_CALL && latest.sizeBytes < RESPONSE_BYTES;
      reads++
    ) {
      const read = await readPartition(partition, {
        offset,
        currentLeaderEpoch: leaderEpoch as LeaderEpoch,
        isolationLevel: undefined,
        maxBytes: READ_BYTES,
        atLeastOne: true,
      });
      if (read.failure !== undefined) return read.failure;
      for (const part of read.parts) {
        cursor.load(part, offset);
        while (cursor.next() && cursor.offset < highWatermark)
          latest.add({ key: cursor.key()!, value: cursor.value() });
        if (cursor.failure !== undefined) return cursor.failure;
      }
      // An empty read means that compaction has removed all remaining records, so skip to the end.
      offset = read.sizeBytes === 0 ? (highWatermark as Offset) : read.nextOffset;
      await sleeper.sleep(0);
    }
    if (mode !== 'state') return { records: latest.take(), nextOffset: offset };
    if (this.#validHold(partition)?.offset !== highWatermark || partition.leaderEpoch !== leaderEpoch)
      return failure(
        'OFFSET_NOT_AVAILABLE',
        `${partition.log.name} may have been compacted while it was read`,
      );
    if (offset >= highWatermark) this.#holds.delete(partition);
    return { records: latest.take(), nextOffset: offset };
  }
}
