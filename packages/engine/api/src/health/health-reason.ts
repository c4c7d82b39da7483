// The inputs and the results of the health checks, and the phrases that their texts share.

import type { BrokerConfig } from '@tidemark/config';
import type { ClockReport, MetadataImage, ReportedReplica, RepairStatus } from '@tidemark/controller';
import type { NodeId } from '@tidemark/core';
import type { ReplicaKey } from '@tidemark/raft';
import type { TieringReport } from '@tidemark/tiering';
import type { QuorumStatus } from '../requests/quorum/quorum-context.ts';
import type { ClusterSurvey } from './node-report.ts';

export type HealthProblem =
  | 'hanging-disks'
  | 'overloaded-nodes'
  | 'refused-callers'
  | 'stored-state'
  | 'unloaded-partitions'
  | 'no-controller'
  | 'retired-copies'
  | 'lost-partitions'
  | 'lost-journals'
  | 'offline-partitions'
  | 'unopened-replicas'
  | 'damaged-replicas'
  | 'under-min-isr-partitions'
  | 'under-replicated-partitions'
  | 'moving-replicas'
  | 'stuck-repairs'
  | 'stuck-moves'
  | 'unreplicated-state'
  | 'unavailable-nodes'
  | 'broken-links'
  | 'slow-followers'
  | 'unusable-addresses'
  | 'missing-listeners'
  | 'refused-connections'
  | 'full-disks'
  | 'held-retention'
  | 'unfit-brokers'
  | 'overruled-defaults'
  | 'differing-settings'
  | 'clock-offset'
  | 'expiring-certificates'
  | 'unloaded-certificates'
  | 'quorum-at-risk'
  | 'voters-share-host'
  | 'lagging-observers'
  | 'unusable-bucket'
  | 'overdue-uploads'
  | 'failed-remote-reads'
  | 'failed-remote-deletions'
  | 'doubtful-objects'
  | 'missing-objects'
  | 'overdue-backup'
  | 'held-back-backup'
  | 'records-not-backed-up'
  | 'users-not-backed-up'
  | 'awaited-restore'
  | 'unfinished-restore';

export interface HealthReason {
  readonly severity: 'warning' | 'critical';
  readonly what: HealthProblem;
  readonly detail: string;
  readonly remedy: string;
  /** The command to run next. Empty if none helps. */
  readonly command: string;
}

export interface HealthInputs extends Partial<ClusterSurvey> {
  readonly self: ReplicaKey;
  readonly image: MetadataImage;
  readonly quorum: QuorumStatus;
  readonly config: BrokerConfig;
  readonly clocks?: ClockReport | undefined;
  /** Replicas that brokers have reported as impossible to open. */
  readonly unopened?: readonly ReportedReplica[] | undefined;
  /** Open replicas with a damaged batch. */
  readonly damaged?: readonly ReportedReplica[] | undefined;
  /** Only the active controller has it. */
  readonly repair?: RepairStatus | undefined;
  /** Nodes that report a hanging disk. */
  readonly hanging?: readonly NodeId[] | undefined;
  readonly tiering?: readonly TieringReport[] | undefined;
}

export const MAX_NAMED = 5;

export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** Formats a list such as "1, 2, 3, 4, 5 and 7 more". `count` is the total number of items. */
export function named(items: readonly (string | number)[], count = items.length): string {
  const first = items.slice(0, MAX_NAMED);
  return `${first.join(', ')}${count > first.length ? ` and ${count - first.length} more` : ''}`;
}

/** Returns "node 1" or "nodes 1, 2". */
export const listed = (noun: string, ids: readonly number[]): string =>
  `${noun}${ids.length === 1 ? '' : 's'} ${named(ids)}`;
