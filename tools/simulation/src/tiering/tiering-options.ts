// What a run with tiered storage does, as data, and the settings of its nodes.

import type { TieredStorageSettings } from '@tidemark/tiering';
import type { SimPrng } from '../ports/sim-prng.ts';

export const TIERED_TOPIC = 'tiered';
/** Has two replicas and unclean elections, so only its uploaded records are safe. */
export const UNCLEAN_TOPIC = 'tiered-unclean';

export interface TieredTopicOptions {
  readonly name: string;
  readonly partitions: number;
  /** The limit of both tiers together. */
  readonly retention: 'none' | 'bytes' | 'time';
  /**
   * Average times between two batches, deletions of records and changes of the topic, in ms. Undefined:
   * never.
   */
  readonly pauseMs: number;
  readonly deletePauseMs: number | undefined;
  readonly changePauseMs: number | undefined;
}

export interface TieringLoadOptions {
  readonly sizes: Pick<TieredStorageSettings, 'blockBytes' | 'cacheBytes' | 'extentsPerPage' | 'objectBytes'>;
  /** Average time between two changes of the store's faults, in ms. */
  readonly faultPauseMs: number;
  /**
   * Average time between two turns of `AlternatingLeaders`, in ms. They replace the other faults of the
   * store. Undefined: none.
   */
  readonly swapPauseMs: number | undefined;
  /**
   * Average time between two deletions of a changing topic while its uploads are late, in ms. Undefined, also
   * in older saved runs: none.
   */
  readonly lateDeletionPauseMs?: number | undefined;
  /** In addition to the topics of the other workloads, which are tiered, too. */
  readonly topics: readonly TieredTopicOptions[];
}

export const STORE_TIMEOUT_MS = 200;
export const MAX_LATE_WRITE_MS = 600;
export const TOTAL_RETENTION = { bytes: 4_000, ms: 1_000 };

export const tieringIntervals = {
  taskIntervalMs: 40,
  retentionCheckMs: 200,
  // Above the time in which a deposed leader notices its isolation, and its last write arrives.
  cleanupDelayMs: 2_500,
  maxLogCopyMs: 30_000,
};

export function drawTiering(prng: SimPrng, hasOwnTopics: boolean): TieringLoadOptions {
  const names = prng.chance(2) ? [TIERED_TOPIC] : [TIERED_TOPIC, UNCLEAN_TOPIC];
  return {
    sizes: {
      objectBytes: prng.pick([400, 1_000, 3_000]),
      blockBytes: prng.pick([150, 400]),
      extentsPerPage: 2 + prng.below(2),
      // The readers of other workloads must finish in time.
      cacheBytes: prng.pick([hasOwnTopics ? 4_000 : 20_000, 400_000]),
    },
    faultPauseMs: prng.pick([150, 400, 1_200]),
    topics: (hasOwnTopics ? names : []).map((name) => ({
      name,
      partitions: 1 + prng.below(2),
      retention: prng.pick(['none', 'none', 'bytes', 'time'] as const),
      pauseMs: 15 + prng.below(40),
      deletePauseMs: prng.pick([undefined, 200, 1_500]),
      changePauseMs: name === UNCLEAN_TOPIC ? undefined : prng.pick([undefined, 300, 1_000]),
    })),
    swapPauseMs: hasOwnTopics && names.includes(UNCLEAN_TOPIC) && prng.chance(2) ? 700 : undefined,
    lateDeletionPauseMs: prng.pick([undefined, undefined, 2_000]),
  };
}
