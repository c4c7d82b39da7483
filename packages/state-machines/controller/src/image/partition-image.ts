// The state of a partition in the metadata image.

import type { BrokerId, LeaderEpoch, PartitionEpoch, PartitionIndex } from '@tidemark/core';
import type { LeaderId, LeaderRecoveryState } from '../field-codecs.ts';

export interface PartitionImage {
  readonly partition: PartitionIndex;
  /** Preferred leader first. */
  readonly replicas: readonly BrokerId[];
  readonly isr: readonly BrokerId[];
  /** `NO_LEADER` (-1) if no replica may lead. */
  readonly leader: LeaderId;
  readonly leaderEpoch: LeaderEpoch;
  readonly partitionEpoch: PartitionEpoch;
  /** Eligible leader replicas (KIP-966): out of sync, but with all committed records. Disjoint from `isr`. */
  readonly elr: readonly BrokerId[];
  /**
   * The last leader, or another replica if its disk was lost. Set from the time when `isr` becomes empty
   * until there is a leader again; otherwise empty.
   */
  readonly lastKnownElr: readonly BrokerId[];
  readonly leaderRecoveryState: LeaderRecoveryState;
  /** Replicas that an ongoing reassignment adds and removes (KIP-455). `replicas` includes both. */
  readonly addingReplicas: readonly BrokerId[];
  readonly removingReplicas: readonly BrokerId[];
}
