// What the parts of `Admin` share: its settings, and the ways to reach any broker, the leaders of partitions
// and all brokers.
import type { BrokerInfo } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import type { AdminSettings } from '../settings/admin-settings.ts';
import type { Wiring } from '../settings/client-settings.ts';
import type { AnyBroker } from './any-broker.ts';

export interface AdminContext {
  readonly wiring: Wiring;
  readonly settings: AdminSettings;
  readonly any: AnyBroker;
  readonly leaders: LeaderCalls;
  /**
   * Returns the brokers from the possibly stale metadata of one node, so it works without a controller
   * quorum.
   */
  readonly brokers: () => Promise<readonly BrokerInfo[]>;
}
