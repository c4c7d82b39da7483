// What request handlers know of their node: its running parts, and the ports through which they log and
// measure. Handlers use no module-level state. The protocol adapters add a listener name for each listener.

import type { NodeMemory, WorkScheduler } from '@tidemark/async';
import type { BrokerConfig, ListenerKind } from '@tidemark/config';
import type { BrokerId, Clock } from '@tidemark/core';
import type { BrokerServices, DiskStatus, OpenNode } from '@tidemark/node';
import type { MetadataNode } from '@tidemark/quorum';
import type { Codecs } from '@tidemark/record';
import type { ReplicaManager } from '@tidemark/replica';
import type { Authorizer } from './access/authorizer.ts';
import type { ClientConnections } from './connections/client-connections.ts';
import type { ClusterSurvey, ListenerInspector } from './health/node-report.ts';
import type { ImageFollowers } from './image-followers.ts';
import type { MemoryShares } from './memory/memory-shares.ts';
import type { ActivityHistory, RequestLogger, LogDirSpace, RequestMetrics, RequestTracing } from './ports.ts';
import type { PublicCalls } from './public/public-calls.ts';
import type { ClientQuotas } from './quotas/client-quotas.ts';
import type { RefusalDelays } from './quotas/refusal-delays.ts';
import type { EventReaders } from './requests/jobs/event-readers.ts';
import type { TrafficMeter } from './traffic/traffic-meter.ts';

/** The context of a node in any role. */
export interface NodeContext {
  /** `node.id`. On a broker this is also the broker id. */
  readonly self: BrokerId;
  /**
   * The listener on which the request arrived. Responses contain each broker's address for the listener of
   * this name.
   */
  readonly listenerName: string;
  readonly listenerKind: ListenerKind;
  readonly clusterId: string;
  readonly version: string;
  /** The node's static configuration: file, environment, flags. Dynamic overrides are in the metadata. */
  readonly config: BrokerConfig;
  readonly clock: Clock;
  /** Compares the clocks of the nodes. */
  readonly clocks: OpenNode['clocks'];
  /** Starts the work of clients. Handlers use it to spread long work over turns of the event loop. */
  readonly scheduler: WorkScheduler;
  readonly metadata: MetadataNode;
  /**
   * Streams follow the metadata through this instead of `metadata.onImage`, which calls all listeners at
   * once.
   */
  readonly imageFollowers: ImageFollowers;
  /** Undefined on a node without the broker role. */
  readonly replicas: ReplicaManager | undefined;
  /** Undefined if the disk is not watched. */
  readonly disk?: DiskStatus | undefined;
  /** Checks ACLs. */
  readonly authorizer: Authorizer;
  /** Enforces client quotas. */
  readonly quotas: ClientQuotas;
  /** Slows down clients that repeat a refused request. */
  readonly refusals: RefusalDelays;
  /** The root of the memory accounts of all connections, calls and streams of clients. */
  readonly memory: NodeMemory;
  /** Limits the memory of public gRPC calls and streams. */
  readonly memoryShares: MemoryShares;
  /** Measures produce and fetch traffic by partition and client. */
  readonly traffic: TrafficMeter;
  /** Undefined on a node without the broker role. */
  readonly activity?: ActivityHistory | undefined;
  readonly connections: ClientConnections;
  readonly publicCalls: PublicCalls;
  /** Undefined if the node has no real disk. Rejects with the file system's error. */
  readonly logDirSpace?: (() => Promise<LogDirSpace>) | undefined;
  /** Undefined if the node has no real sockets. */
  readonly listenerInspector?: ListenerInspector;
  /** Collects the health reports of all nodes. */
  readonly surveyCluster?: (timeoutMs: number) => Promise<ClusterSurvey>;
  /**
   * Returns the address in the notation in which callers' addresses are compared with ACLs, or undefined if
   * it is no IP address.
   */
  readonly canonicalAddress: (address: string) => string | undefined;
  readonly metrics: RequestMetrics;
  readonly tracing: RequestTracing;
  readonly log: RequestLogger;
}

export interface BrokerContext extends NodeContext, BrokerServices {
  readonly codecs: Codecs;
  readonly replicas: ReplicaManager;
  readonly eventReaders: EventReaders;
}

export const isBrokerContext = (context: NodeContext): context is BrokerContext =>
  context.replicas !== undefined;
