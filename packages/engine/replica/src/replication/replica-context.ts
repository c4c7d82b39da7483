// Shared dependencies of all replicas of one broker: identity, clock, replication settings, and connections
// to other brokers and the controller. Created by the replica manager.

import type { TokenBucket, ListeningClock } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import type { BrokerEpoch, BrokerId, Clock } from '@tidemark/core';
import type { SpaceStatus } from '@tidemark/log';
import type { BrokerLookup } from '@tidemark/replication';
import type { RemoteTier } from '../remote-tier.ts';
import type { ReplicaObserver } from '../replica-observer.ts';
import type { IsrProposals } from './isr-proposals.ts';
import type { ReplicaFetchSessions } from './replica-fetch-sessions.ts';
import type { ReplicaTicker } from './replica-ticker.ts';
import type { ReplicaVerifier } from './replica-verifier.ts';
import type { ReplicationSettings } from './replication-settings.ts';

/** Quotas shared by all throttled replicas of this broker (KIP-73). */
interface ReplicationQuotas {
  /** For data sent as the leader. */
  readonly leader: TokenBucket;
  /** For data received as a follower. */
  readonly follower: TokenBucket;
}

export interface ReplicaContext {
  readonly self: BrokerId;
  /** Epoch of this broker incarnation. */
  readonly brokerEpoch: BrokerEpoch;
  readonly clock: Clock;
  /** The clock of leaders, so that a follower does not lag while its leader cannot read its messages. */
  readonly listening: ListeningClock;
  readonly settings: ReplicationSettings;
  /** Looks up brokers in the current metadata. */
  readonly brokers: BrokerLookup;
  readonly image: () => MetadataImage;
  /** Called only for tiered partitions. */
  readonly remoteTier: () => RemoteTier;
  readonly exchange: ReplicaFetchSessions;
  readonly proposals: IsrProposals;
  readonly ticker: ReplicaTicker;
  readonly verifier: ReplicaVerifier;
  readonly quotas: ReplicationQuotas;
  readonly space: SpaceStatus;
  /** Whether the controller has not responded for a whole session timeout. */
  readonly isIsolated: () => boolean;
  readonly isLinkCut?: ((broker: BrokerId) => boolean) | undefined;
  /** Receives measurements for metrics. */
  readonly observer: ReplicaObserver | undefined;
  /** Called when a background task failed and will continue, for the process log. */
  readonly onError: (cause: unknown, doing: string) => void;
}
