// Types of Admin's traffic and log directory methods.
import type { TidemarkError } from '@tidemark/core';
import type { UnreachableBroker } from './admin-types.ts';

/**
 * Averages over the last minute, or since the brokers started. "In" is produced, "out" is fetched.
 * Replication traffic is excluded.
 */
export interface TrafficRates {
  readonly bytesInPerSecond: number;
  readonly bytesOutPerSecond: number;
  readonly recordsInPerSecond: number;
  /** Computed from offsets: a compacted topic may return fewer records. */
  readonly recordsOutPerSecond: number;
}

/** `bytes` is the sum of both directions. */
export type TrafficOrder = 'bytes' | 'bytes-in' | 'bytes-out' | 'records-in' | 'records-out';

interface TopicTraffic extends TrafficRates {
  readonly topic: string;
}

interface PartitionTraffic extends TrafficRates {
  readonly topic: string;
  readonly partition: number;
}

interface ClientTraffic extends TrafficRates {
  /** The user, e.g. `User:ann`. */
  readonly principal: string;
  /** `client.id`; empty if the client has none. */
  readonly clientId: string;
}

/** All clients of a user, combined. */
type UserTraffic = Omit<ClientTraffic, 'clientId'>;
/** All clients with the same `client.id`, combined across users. */
type ClientIdTraffic = Omit<ClientTraffic, 'principal'>;

export interface TrafficByGrouping {
  readonly topics: TopicTraffic;
  readonly partitions: PartitionTraffic;
  readonly clients: ClientTraffic;
  readonly users: UserTraffic;
  readonly clientIds: ClientIdTraffic;
}

export interface TrafficOptions {
  /** Default: `bytes`. */
  readonly order?: TrafficOrder;
  /** Maximum number of entries per broker, 1 to 10,000. Default: 1,000. */
  readonly limit?: number;
  /** Timeout for each broker, in ms. Default: `request.timeout.ms`. */
  readonly timeoutMs?: number;
}

export interface TrafficDescription<Entry extends TrafficRates> {
  /** Summed over all brokers, highest traffic first. */
  readonly entries: readonly Entry[];
  /** Brokers that did not respond. Their traffic is missing above. */
  readonly unreachable: readonly UnreachableBroker[];
}

export interface LogDirInfo {
  readonly brokerId: number;
  readonly path: string;
  /** Size of the file system that holds the directory; -1 if unknown. */
  readonly totalBytes: number;
  /** Space that the broker may still use; -1 if unknown. */
  readonly usableBytes: number;
  readonly error?: TidemarkError | undefined;
}

export interface LogDirsDescription {
  readonly logDirs: readonly LogDirInfo[];
  /** Brokers that did not respond. Their directories are missing above. */
  readonly unreachable: readonly UnreachableBroker[];
}

/** The activity of one broker during one sampling interval. */
export interface ActivitySample extends TrafficRates {
  /** The end of the interval, a multiple of `intervalMs`. */
  readonly timestampMs: number;
  /**
   * Histogram of produce request latencies: one count for each bucket in `latencyBoundsMs`, followed by the
   * count of slower requests.
   */
  readonly produceLatencyCounts: readonly number[];
  /** The lag of the consumer groups that the broker coordinates, in records; -1 if unknown. */
  readonly consumerLag: number;
  /** The number of waiting jobs in the partitions that the broker leads; -1 if unknown. */
  readonly waitingJobs: number;
}

export interface BrokerActivity {
  readonly brokerId: number;
  readonly leaderCount: number;
  readonly replicaCount: number;
  /** Size of all replicas on the broker; -1 without `includeSize`. */
  readonly sizeBytes: number;
  /** The time between two samples. 0 if there are none, because no broker has a CONSOLE listener. */
  readonly intervalMs: number;
  /** The upper bounds of the latency buckets, in ascending order. */
  readonly latencyBoundsMs: readonly number[];
  /** The samples, oldest first. They are lost when the broker restarts. */
  readonly samples: readonly ActivitySample[];
}

export interface ActivityOptions {
  /** Also return `sizeBytes`, which takes each broker a pass over its segments. */
  readonly includeSize?: boolean;
  /** Only this many of the newest samples. Default: all, which cover up to one hour. */
  readonly limit?: number;
  /** Timeout for the request to each broker, in ms. Default: `request.timeout.ms`. */
  readonly timeoutMs?: number;
}

export interface ActivityDescription {
  readonly brokers: readonly BrokerActivity[];
  /** Brokers that did not respond. */
  readonly unreachable: readonly UnreachableBroker[];
}
