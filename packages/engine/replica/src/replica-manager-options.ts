// What a `ReplicaManager` needs from its broker, and its limits.

import type { ListeningClock } from '@tidemark/async';
import type { ReplicationThrottleRates } from '@tidemark/config';
import type {
  AlterPartitionCommand,
  MetadataImage,
  ReportMissedDeletionCommand,
  ReportOfflineReplicasCommand,
  ResponseTo,
} from '@tidemark/controller';
import type { BrokerEpoch, BrokerId, Clock, Failure, TopicName } from '@tidemark/core';
import type { BatchWorker, LogManager } from '@tidemark/log';
import type { PeerRequests, PeerChannel } from '@tidemark/quorum';
import type { Codecs } from '@tidemark/record';
import type { CoordinatorLogLimits } from './coordinator-log-cleaner.ts';
import type { ReadBarrier } from './fetch/offset-out-of-range-check.ts';
import type { ReplicaObserver } from './replica-observer.ts';
import type { ReplicationSettings } from './replication/replication-settings.ts';
import type { TopicSettings } from './topic-settings.ts';

export interface ReplicaLimits {
  /** `fetch.max.bytes` */
  readonly maxFetchBytes: number;
  /** `max.inflated.batch.bytes` */
  readonly maxInflatedBatchBytes: number;
  readonly maxBatchesPerPartition: number;
  /** Maximum number of waiting long polls. */
  readonly maxWaitingFetches: number;
  readonly maxPartitionsPerStream: number;
}

interface ReplicaIntervals {
  /** `log.retention.check.interval.ms` */
  readonly retentionMs: number;
  /** `log.cleaner.backoff.ms`; Infinity if `log.cleaner.enable` is false. */
  readonly cleanMs: number | ((image: MetadataImage) => number);
  /** `log.flush.offset.checkpoint.interval.ms` */
  readonly checkpointMs: number;
  /** `replica.high.watermark.checkpoint.interval.ms` */
  readonly highWatermarkMs: number;
}

/** Source of the metadata image, implemented by the controller side of the runtime. */
interface MetadataSource {
  readonly image: MetadataImage;
  /** Calls the listener after every change, in order. Returns an unsubscribe function. */
  onImage(listener: (image: MetadataImage, previous: MetadataImage) => void): () => void;
}

export interface ReplicaManagerOptions {
  readonly self: BrokerId;
  /** Epoch of this broker incarnation. */
  readonly brokerEpoch: BrokerEpoch;
  readonly clock: Clock;
  /** Measures the silence of other brokers, and the lag of followers. */
  readonly listening: ListeningClock;
  /** Channel for replication between brokers. This class is its only receiver. */
  readonly peers: PeerChannel;
  readonly requests: Pick<PeerRequests, 'call' | 'serve'>;
  readonly replication: ReplicationSettings;
  /** Sends a command to the active controller. */
  readonly submit: <
    C extends AlterPartitionCommand | ReportMissedDeletionCommand | ReportOfflineReplicasCommand,
  >(
    command: C,
    timeoutMs: number,
  ) => Promise<ResponseTo<C> | Failure>;
  /** Whether the controller has not responded for a whole session timeout. Other brokers may lead by now. */
  readonly isIsolated: () => boolean;
  /** See `ReplicaManager.isCutOff`. */
  readonly isCutOff: () => boolean;
  /** See `Reachability.isLinkCut`. By default, no link is cut. */
  readonly isLinkCut?: ((broker: BrokerId) => boolean) | undefined;
  readonly readBarrier: ReadBarrier;
  readonly logManager: LogManager;
  readonly metadata: MetadataSource;
  readonly codecs: Codecs;
  /** Worker for large batches. If there is none, all batches are validated during the call of `produce`. */
  readonly batchWorker?: BatchWorker | undefined;
  readonly settings: (image: MetadataImage, topic: TopicName) => TopicSettings;
  /** See `HostedPartitionsOptions`. Default: no limit. */
  readonly maxReplicas?: (image: MetadataImage) => number;
  /**
   * `leader.replication.throttled.rate` and `follower.replication.throttled.rate` in bytes per second;
   * Infinity if unlimited. It is called for every image, because a repair changes the defaults.
   */
  readonly throttle: (image: MetadataImage) => ReplicationThrottleRates;
  readonly limits: ReplicaLimits;
  readonly intervals: ReplicaIntervals;
  /** How the internal topics are compacted. Defaults: `defaultCoordinatorLogLimits`. */
  readonly coordinatorLogs?: Partial<CoordinatorLogLimits> | undefined;
  /** Receives measurements. Optional. */
  readonly observer?: ReplicaObserver | undefined;
  /** Called when a background task failed and will continue, for the process log. */
  readonly onError: (cause: unknown, doing: string) => void;
}
