// The settings of replication between brokers.

export interface ReplicationSettings {
  /** `replica.lag.time.max.ms` */
  readonly lagTimeMaxMs: number;
  /** `replica.fetch.max.bytes` */
  readonly fetchMaxBytes: number;
  /** `replica.fetch.response.max.bytes` */
  readonly responseMaxBytes: number;
  /** A leader pauses when this much is in transit to the follower, or waits to be written by it. */
  readonly windowBytes: number;
  /** `replica.fetch.wait.max.ms` */
  readonly keepAliveMs: number;
  /** `replica.fetch.backoff.ms` */
  readonly backoffMs: number;
  /** How much longer than `delete.retention.ms` tombstones and markers are kept for an absent replica. */
  readonly purgeWaitMs: number;
  /** Whether `replica.selector.class` is LeaderSelector. */
  readonly readsFromLeaderOnly?: boolean;
  /** Timeout of a request to the controller in ms: `controller.quorum.request.timeout.ms`. */
  readonly requestTimeoutMs: number;
}
