// The settings and limits of a `SharePartition`.

export interface SharePartitionSettings {
  /**
   * Whether the group belongs to a job queue. Default: false. In a queue, late acknowledgements are also
   * accepted from Kafka's clients, closing a session uses no attempt, and the caller must drain
   * `takeOutcomes`.
   */
  readonly isQueue?: boolean;
  /** How long a lock lasts unless it is renewed (`share.record.lock.duration.ms`). */
  readonly lockMs: number;
  /** Whether members may renew their locks (`share.renew.acknowledge.enable`). */
  readonly canRenew: boolean;
  /** The maximum number of deliveries of a record, including the first (`share.delivery.count.limit`). */
  readonly deliveryLimit: number;
  /**
   * The maximum number of locked records (`share.partition.max.record.locks`). Batches are delivered whole,
   * so the last batch can exceed the limit.
   */
  readonly maxLocks: number;
  /**
   * Soft limit on the number of batches in the stored state. At the limit, no new records are read and
   * priorities are ignored. At a third above the limit, only the first 1,024 records of the window are
   * delivered or expire.
   */
  readonly maxStoredBatches: number;
  /**
   * Maximum memory for keys, priorities and expirations. While it is used up, only records that were
   * inspected before are delivered.
   */
  readonly maxIndexBytes: number;
  /**
   * Maximum memory for the states of records, their delays and their dead letters. While it is used up, no
   * further records are read.
   */
  readonly maxStateBytes: number;
  /**
   * Whether the caller writes dead letters. If false, records that are given up are only archived and counted
   * in `droppedCount`.
   */
  readonly hasDeadLetters: boolean;
  /** How long a record waits after this number of failed deliveries, in ms. */
  readonly retryDelayMs: (failures: number) => number;
  /**
   * The largest fraction, from 0 to 1, by which a retry delay is randomly shortened (`share.retry.jitter`).
   * Default: 0.
   */
  readonly jitter?: number;
  /**
   * Whether records can override `deliveryLimit`, `retryDelayMs` and `jitter`. The caller then reports their
   * policies when it inspects them.
   */
  readonly hasPolicies?: boolean;
  /**
   * Set if the caller must inspect records (read their keys and headers) before delivery. The string is a
   * fingerprint of the settings that need the inspection, such as the filter. When it changes, all unfinished
   * records are inspected again.
   */
  readonly inspection?: string | undefined;
}
