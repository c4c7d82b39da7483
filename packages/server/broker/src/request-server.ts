// A node's public API without a transport: the request handlers, their context and the security gate.
// `startBroker` serves it on gRPC listeners. The simulator serves it on a simulated network, so that
// simulations run the same handlers.

import { setMaxListeners } from 'node:events';
import {
  ANONYMOUS_CALLER,
  ClientConnections,
  ClientQuotas,
  RefusalDelays,
  EventReaders,
  forwardedRequests,
  namespaceOfCaller,
  isBrokerContext,
  MemoryShares,
  ownerPolicy,
  serveSurveys,
  surveyCluster,
  ImageFollowers,
  PublicCalls,
  RecordWriters,
  TrafficMeter,
  type Caller,
  type OnDenied,
  type RecordsContext,
} from '@tidemark/api';
import { NodeMemory } from '@tidemark/async';
import type { BrokerConfig } from '@tidemark/config';
import { invariant, VERSION, type Clock } from '@tidemark/core';
import {
  CommitPacer,
  PartitionSources,
  PeerOutages,
  QueueGateway,
  SendRounds,
  type ClusterAccess,
  type GatewayContext,
} from '@tidemark/gateway';
import { pooledForwardProduce, type HealthRegistry } from '@tidemark/grpc';
import type { BrokerServices, OpenNode } from '@tidemark/node';
import type { ProcessContext, ServerContext } from './grpc/grpc-context.ts';
import { clientServices, servedMethods } from './grpc/services.ts';
import { recordActivity } from './metrics/broker-activity.ts';
import { callerTransport } from './network/caller-transport.ts';
import type { PeerCalls } from './network/peer-calls.ts';
import { PeerLinks } from './network/peer-links.ts';
import { peerServiceRegistration } from './network/peer-service.ts';
import type { LocalNode } from './network/served-call.ts';
import { canonicalAddress } from './security/callers.ts';
import { authorizerOf, NodeSecurity, type ServiceListeners } from './security/node-security.ts';
import type { TokenVerifier } from './security/token-verifier.ts';

/** The parts of a node that request handlers need. */
export interface ServingNode extends Pick<
  OpenNode,
  'self' | 'clusterId' | 'clock' | 'clocks' | 'codecs' | 'metadata'
> {
  readonly disk?: OpenNode['disk'];
  /** Undefined on a node without the broker role. */
  readonly broker: BrokerServices | undefined;
}

/** The parts of the process that request handlers need. */
export type ServingProcess = Pick<
  ProcessContext,
  | 'config'
  | 'clock'
  | 'scheduler'
  | 'tracing'
  | 'log'
  | 'metrics'
  | 'onFatal'
  | 'logDirSpace'
  | 'listenerInspector'
> & {
  /** Carries gRPC calls between nodes. It may be omitted only if the server offers no gRPC services. */
  readonly peerCalls?: GatewayPeers;
  /** The accounts that the listeners charge. Without listeners, the server has its own. */
  readonly memory?: NodeMemory;
};

/** Returns the root of the memory accounts of a node's clients. */
export const clientMemory = (config: BrokerConfig, clock: Clock): NodeMemory =>
  new NodeMemory(clock, {
    heapBytes: config.get('client.heap.max.bytes'),
    bufferBytes: config.get('client.buffer.max.bytes'),
  });

/** How the gateway reaches the nodes of the cluster, and serves the gateways of the others. */
export type GatewayPeers = Pick<PeerCalls, 'access' | 'reconnect' | 'serve'> & Pick<LocalNode, 'observeCall'>;

/** The rounds serve the streams of all clients, and their callbacks must stay in order. */
const SEND_ROUNDS = { owner: '', lane: SendRounds };

export class RequestServer {
  readonly context: ServerContext;
  readonly #closing = new AbortController();
  readonly security: NodeSecurity;
  readonly #peerCalls: GatewayPeers | undefined;
  readonly #peers: PeerLinks;
  #localNode: LocalNode | undefined;

  /** `verifyToken` is undefined if OAUTHBEARER is not enabled. */
  constructor(node: ServingNode, process: ServingProcess, verifyToken?: TokenVerifier) {
    setMaxListeners(0, this.#closing.signal);
    this.#peerCalls = process.peerCalls;
    this.#peers = new PeerLinks({
      clock: process.clock,
      scheduler: process.scheduler,
      metadata: node.metadata,
      maxRequestBytes: process.config.get('socket.request.max.bytes'),
      connect: (caller, address) => this.#peerCalls!.access(caller).transport(address),
      reconnect: (address) => this.#peerCalls?.reconnect(address),
    });
    process.scheduler.onLongTurn(() => node.metadata.reachability.respondAhead());
    const gateway = {
      connect: (caller: Caller) => this.#connect(caller),
      brokerCount: () => node.metadata.image.brokers().length,
      rounds: new SendRounds(process.clock, (work) => process.scheduler.enqueue(SEND_ROUNDS, 'begun', work)),
      commits: new CommitPacer(process.clock),
      outages: new PeerOutages(node.metadata.listening),
    };
    this.context = {
      ...contextOf(node, process, gateway, this.#closing.signal),
      surveyCluster: (timeoutMs) => surveyCluster(this.context, timeoutMs),
    };
    node.metadata.serveForwarded(forwardedRequests(this.context));
    if (process.peerCalls !== undefined) serveSurveys(this.context);
    this.security = new NodeSecurity(this.context, verifyToken);
  }

  /** Starts to serve clients. */
  serve(listeners: ServiceListeners, health: HealthRegistry): void {
    listeners.throttleClients?.((ip) => this.context.quotas.connected(ip));
    const { context } = this;
    const servicesOf = (own: ServerContext, onDenied: OnDenied) => clientServices(own, health, onDenied);
    this.security.serve(listeners, context, servicesOf);
    this.#peerCalls?.serve(
      this.security.forwarded(context, (own, onDenied) => [
        ...servicesOf(own, onDenied),
        peerServiceRegistration(this.#local()),
      ]),
    );
    if (isBrokerContext(context)) {
      listeners.serveKafka?.((listener) => this.security.kafkaService(listener, context));
    }
  }

  /** Ends open streams. Pending unary calls still get their response. */
  close(): void {
    this.#closing.abort();
    this.security.close();
  }

  #connect(caller: Caller): ClusterAccess {
    const transport = callerTransport(this.#local(), this.#peers, caller);
    return { ...this.#peerCalls!.access(caller), transport };
  }

  #local(): LocalNode {
    invariant(this.#peerCalls !== undefined, 'a server with gRPC services can call other nodes');
    return (this.#localNode ??= {
      address: this.#peerCalls.access(ANONYMOUS_CALLER).brokers[0]!,
      context: { ...this.context, listenerName: 'PEER', listenerKind: 'PEER' },
      methods: servedMethods(),
      onDenied: this.security.deniedLog(),
      observeCall: this.#peerCalls.observeCall,
    });
  }
}

function contextOf(
  node: ServingNode,
  process: ServingProcess,
  gateway: GatewayContext['gateway'],
  closing: AbortSignal,
): ServerContext {
  const { self, clusterId, metadata, clock, codecs, broker } = node;
  const { config, metrics } = process;
  const quotas = new ClientQuotas(clock, () => metadata.image.access, metrics.security);
  const connections = new ClientConnections(self, clock, () => metadata.image.access);
  const imageFollowers = new ImageFollowers(process.scheduler, process.onFatal);
  metadata.onImage(({ access }, previous) => {
    imageFollowers.imageChanged();
    connections.closeLocked(previous.access);
    if (access.quotas !== previous.access.quotas || access.namespaces !== previous.access.namespaces)
      quotas.changed();
  });
  const memory = process.memory ?? clientMemory(config, clock);
  memory.waitClock = metadata.listening;
  const memoryShares = new MemoryShares(
    memory,
    (caller) => namespaceOfCaller(metadata.image.access, caller) ?? undefined,
  );
  const shared: ProcessContext = {
    ...process,
    clock,
    self,
    clusterId,
    metadata,
    imageFollowers,
    closing,
    clocks: node.clocks,
    disk: node.disk,
    gateway,
    partitionSources: new PartitionSources(),
    queueGateway: new QueueGateway({ clock, gateway, memory, memoryShares, metadata }),
    memory,
    memoryShares,
    replicas: undefined,
    authorizer: authorizerOf({ config, metadata }),
    quotas,
    refusals: new RefusalDelays(clock),
    traffic: new TrafficMeter(clock),
    connections,
    publicCalls: new PublicCalls(clock, metadata.listening, process.scheduler, broker?.replicas),
    canonicalAddress,
    version: VERSION,
    listenerName: 'CLIENT',
    listenerKind: 'CLIENT',
  };
  if (broker === undefined) return shared;
  broker.internalProducer.usePolicy({ ...ownerPolicy(shared), storage: broker.namespaces.limiter });
  const activity = recordActivity(shared, broker);
  const context = { ...shared, ...broker, activity, codecs, eventReaders: new EventReaders(clock) };
  // The stream is opened anonymously, because each forwarded batch carries the identity of its own caller.
  const recordWriters = new RecordWriters(context, (address) =>
    gateway
      .connect(ANONYMOUS_CALLER)
      .transport(address)
      .stream(pooledForwardProduce(broker.replicas.buffers)),
  );
  closing.addEventListener('abort', () => recordWriters.router.close());
  const complete: ProcessContext & RecordsContext = { ...context, recordWriters };
  return complete;
}
