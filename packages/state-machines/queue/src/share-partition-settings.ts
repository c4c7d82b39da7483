// The settings and limits of a `SharePartition`.

export interface SharePartitionSettings {
  /** In a queue, Kafka's clients get late acknowledgements applied, too, and a session that they close uses no attempt. The caller must take the outcomes of its jobs. Default: false. */
  readonly isQueue?: boolean;
  /** `share.record.lock.duration.ms` */
  readonly lockMs: number;
  /** `share.renew.acknowledge.enable` */
  readonly canRenew: boolean;
  /** `share.delivery.count.limit`: number of deliveries, including the first one. */
  readonly deliveryLimit: number;
  /** `share.partition.max.record.locks`. Exceeded by less than a batch, because batches are delivered as a whole. */
  readonly maxLocks: number;
  /**
   * While the stored state has more batches, no further records are read and priorities have no effect. While it has a third more, only the first
   * 1,024 records of the window are delivered or expire.
   */
  readonly maxStoredBatches: number;
  /** Maximum memory for keys, priorities and expirations. While it is used up, only records that were inspected before are delivered. */
  readonly maxIndexBytes: number;
  /** Maximum memory for the states of records, their delays and their dead letters. While it is used up, no further records are read. */
  readonly maxStateBytes: number;
  /** Whether the caller stores dead letters. Otherwise, their records are archived and counted in `droppedCount`. */
  readonly hasDeadLetters: boolean;
  /** How long a record waits after this number of failed deliveries, in ms. */
  readonly retryDelayMs: (failures: number) => number;
  /** `share.retry.jitter`. Default: 0. */
  readonly jitter?: number;
  /** Whether records can override `deliveryLimit`, `retryDelayMs` and `jitter`. The caller then reports their policies when it inspects them. */
  readonly hasPolicies?: boolean;
  /**
   * Set if the caller has to inspect records before they are delivered. It identifies what they are inspected for: if it changes, all records
   * that are not finished have to be inspected again.
   */
  readonly inspection?: string | undefined;
}
