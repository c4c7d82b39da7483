// Reads the internal topics up to a cut, on their leaders. Contract: compaction stops at the cut until a partition has been read. It could
// otherwise remove a record in favor of a later one, which the backup does not have.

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

/** Small, so that other requests are served in between. */
const READ_BYTES = 128 * 1024;
const READS_PER_CALL = 128;
const RESPONSE_BYTES = 2 * 1024 * 1024;
/** Ends the hold of a backup that has failed. */
const MAX_HOLD_MS = 600_000;

/**
 * - `state`: the last record of each key. Compaction cannot interfere, but the partition can be read only once.
 * - `keys`: the same with all tombstones, as far as compaction has left them.
 * - `history`: all records that compaction has left.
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
  /** Monotonic. */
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

  /** Call this at the moment of a cut. */
  hold(partition: Partition): void {
    const { topic, leaderEpoch, highWatermark: offset, log } = partition;
    if (!STATE_TOPICS.includes(topic) || topic === TRANSACTIONS_TOPIC || offset === log.logStartOffset)
      return;
    this.#holds.set(partition, {
      leaderEpoch,
      offset,
      untilMs: this.#context.clock.monotonicMs() + MAX_HOLD_MS,
    });
  }

  neededFrom(partition: Partition, _from: Offset, removal: RecordRemovalKind): number {
    return removal === 'compaction' ? (this.#heldOffset(partition) ?? Infinity) : Infinity;
  }

  /** Yields the records of a partition below its cut. Rejects with TidemarkError. */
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

  #heldOffset(partition: Partition): number | undefined {
    const hold = this.#holds.get(partition);
    const isValid =
      hold?.leaderEpoch === partition.leaderEpoch && this.#context.clock.monotonicMs() < hold.untilMs;
    return isValid ? hold.offset : undefined;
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
      // Compaction has removed the remaining records.
      offset = read.sizeBytes === 0 ? (highWatermark as Offset) : read.nextOffset;
      await sleeper.sleep(0);
    }
    if (mode !== 'state') return { records: latest.take(), nextOffset: offset };
    if (this.#heldOffset(partition) !== highWatermark || partition.leaderEpoch !== leaderEpoch)
      return failure(
        'OFFSET_NOT_AVAILABLE',
        `${partition.log.name} may have been compacted while it was read`,
      );
    if (offset >= highWatermark) this.#holds.delete(partition);
    return { records: latest.take(), nextOffset: offset };
  }
}
