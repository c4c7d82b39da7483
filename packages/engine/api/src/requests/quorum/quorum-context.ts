// The parts of a node that the cluster and quorum handlers need: the metadata replica and access to the
// active controller. A subset of NodeContext, so that tests need to provide less.

import type { WorkScheduler } from '@tidemark/async';
import type { BrokerConfig, ListenerKind } from '@tidemark/config';
import type { Clock } from '@tidemark/core';
import type { BrokerServices, DiskStatus } from '@tidemark/node';
import type { MetadataNode, QuorumStatus as NodeQuorumStatus } from '@tidemark/quorum';
import type { ClusterSurvey } from '../../health/node-report.ts';

export type { ReplicaStatus as ReplicaProgress, VoterChange } from '@tidemark/raft';

/** The snapshot offset is undefined if there is no snapshot. */
export type QuorumStatus = Omit<NodeQuorumStatus, 'isServing' | 'snapshotOffset'> &
  Partial<Pick<NodeQuorumStatus, 'snapshotOffset'>>;

export type ClusterMetadataNode = Pick<
  MetadataNode,
  | 'self'
  | 'image'
  | 'submit'
  | 'readBarrier'
  | 'changeVoters'
  | 'transferLeadership'
  | 'addressOf'
  | 'forward'
> &
  // Broker sessions are known only to the active controller.
  Partial<Pick<MetadataNode, 'peerRequests' | 'sessions' | 'repairStatus' | 'isActive'>> & {
    readonly quorum: QuorumStatus;
  };

export interface QuorumContext {
  /** The listener on which the call arrived. Responses contain addresses for this listener. */
  readonly listenerName: string;
  readonly listenerKind: ListenerKind;
  readonly clusterId: string;
  readonly version: string;
  /** The node's static configuration. */
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly scheduler: WorkScheduler;
  readonly metadata: ClusterMetadataNode;
  readonly disk?: Pick<DiskStatus, 'hangingNodes'> | undefined;
  readonly surveyCluster?: (timeoutMs: number) => Promise<ClusterSurvey>;
  /** Returns this node's problems with the object store. Undefined on a node without the broker role. */
  readonly storeProblems?: BrokerServices['storeProblems'];
}
