// Finds the offset at which a share group starts in a partition (`share.auto.offset.reset`), by querying the
// partition's leader on any broker.
//
// Contract: `find` resolves within `TIMEOUT_MS`. Records that are committed after the group has first heard
// of the partition are not skipped, unless a retry is necessary and the clocks of their producers are late.

import { flag, integer, struct, uuid } from '@tidemark/codec';
import type { OffsetReset } from '@tidemark/config';
import {
  isFailure,
  MAX_INT32,
  type Failure,
  type PartitionIndex,
  type TimestampMs,
  type TopicId,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, type BrokerCalls, type CallContext, type ReplicaManager } from '@tidemark/replica';

export interface ShareStartOffsetResolverOptions extends CallContext {
  readonly replicas: Pick<ReplicaManager, 'listOffsets'>;
}

export interface ShareStartOffsetQuery {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** When the group first heard of the partition; 0 to start at its beginning. */
  readonly heardAtMs: TimestampMs;
  readonly reset: OffsetReset;
  /**
   * Whether `share.isolation.level` is `read_committed`. The partition then ends at its last stable offset.
   */
  readonly isCommitted: boolean;
}

export interface ResolvedStartOffset {
  readonly ok: true;
  readonly offset: number;
}

interface Position {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The first record at or after this time; -1 stands for the end. */
  readonly timestampMs: TimestampMs;
  readonly isCommitted: boolean;
}

const TIMEOUT_MS = 2_000;
/**
 * For the reset policy `latest`: if the group learned of the partition at most this many ms ago, it starts at
 * the current end, which is then more accurate than the timestamps of producers. After that, the start is
 * looked up by timestamp.
 */
const RECENT_MS = 1_000;
const BEGINNING = 0;

const position = struct<Position>({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  timestampMs: integer<TimestampMs>(Number.MAX_SAFE_INTEGER - 1, -1),
  isCommitted: flag,
});
const offsetCodec = integer<number>(Number.MAX_SAFE_INTEGER);

export class ShareStartOffsetResolver {
  readonly #options: ShareStartOffsetResolverOptions;
  readonly #calls: BrokerCalls<Position, number>;

  constructor(options: ShareStartOffsetResolverOptions) {
    this.#options = options;
    this.#calls = brokerCalls(options, {
      kind: requestKinds.shareStarts,
      timeoutMs: TIMEOUT_MS,
      request: position,
      response: () => offsetCodec,
      handle: (request) => this.#here(request),
    });
  }

  async find(start: ShareStartOffsetQuery): Promise<ResolvedStartOffset | Failure> {
    const { heardAtMs, reset } = start;
    if (heardAtMs === 0 || reset.kind === 'earliest') return { ok: true, offset: BEGINNING };
    return this.#send({ ...start, timestampMs: this.#timestampOf(heardAtMs, reset) });
  }

  /** The end of the partition, to compute the lag of a group. */
  end(
    partition: Pick<ShareStartOffsetQuery, 'topicId' | 'partition' | 'isCommitted'>,
  ): Promise<ResolvedStartOffset | Failure> {
    return this.#send({ ...partition, timestampMs: -1 });
  }

  async #send(requested: Position): Promise<ResolvedStartOffset | Failure> {
    const topic = this.#options.image().topicById(requested.topicId);
    const offset = await this.#calls.callLeader(topic, requested.partition, requested);
    return isFailure(offset) ? offset : { ok: true, offset };
  }

  #timestampOf(heardAtMs: TimestampMs, reset: OffsetReset): TimestampMs {
    if (reset.kind === 'by-duration') return Math.max(0, heardAtMs - reset.durationMs);
    return this.#options.clock.wallMs() - heardAtMs <= RECENT_MS ? -1 : heardAtMs;
  }

  async #here({ topicId, partition, timestampMs, isCommitted }: Position): Promise<number | Failure> {
    const at = {
      address: { topic: undefined, topicId, partition },
      currentLeaderEpoch: undefined,
      isolationLevel: isCommitted ? ('read_committed' as const) : ('read_uncommitted' as const),
    };
    const end = { ...at, query: { kind: 'end' as const } };
    const found = { ...at, query: { kind: 'timestamp' as const, timestampMs } };
    const outcomes = await this.#options.replicas.listOffsets(timestampMs < 0 ? [end] : [end, found]);
    const failed = outcomes.find((outcome) => outcome.failure !== undefined)?.failure;
    if (failed !== undefined) return failed;
    const [last, first] = outcomes;
    const isFound = first !== undefined && first.offset >= 0;
    return isFound ? first.offset : last!.offset;
  }
}
