// What the leaders of a share group's partitions tell each other about its backlog. Request and response have
// the same form.

import { flag, integer, listOf, struct, text } from '@tidemark/codec';
import type { TopicId } from '@tidemark/core';
import type { BacklogSample, BacklogSize } from '@tidemark/queue';

export interface PartitionReport extends BacklogSize {
  /** Identifies the partition, in the format of `backlogKey`. */
  readonly key: string;
  readonly leaderEpoch: number;
  /** False while the size is only a lower bound. */
  readonly isCounted: boolean;
  /** The producers with an open transaction in this partition, beyond which the group cannot consume. */
  readonly producerIds: readonly number[];
  /**
   * Samples of the waiting records' ages and sizes, from which leaders find the group's oldest records. Empty
   * unless `share.backlog.overflow` is `dead-letter`.
   */
  readonly samples: readonly BacklogSample[];
}

export interface BacklogReport {
  readonly groupId: string;
  /**
   * Increases with each report of a broker, so that receivers can ignore stale reports. Reports travel in
   * both requests and responses, which can overtake each other.
   */
  readonly sequence: number;
  readonly partitions: readonly PartitionReport[];
}

export const backlogKey = (topicId: TopicId, partition: number): string => `${topicId}-${partition}`;

const whole = integer<number>(Number.MAX_SAFE_INTEGER);
const size = { records: whole, bytes: whole };

export const backlogReportCodec = struct<BacklogReport>({
  groupId: text,
  sequence: whole,
  partitions: listOf(
    struct<PartitionReport>({
      key: text,
      leaderEpoch: whole,
      isCounted: flag,
      ...size,
      producerIds: listOf(whole),
      samples: listOf(struct<BacklogSample>({ timestampMs: whole, offset: whole, ...size })),
    }),
  ),
});
