// The node's listening sockets. They are bound first, so that a port conflict is found before any data is
// touched, and so that the ports are known when the broker registers. They start serving when the node is
// ready.

import type { Socket } from 'node:net';
import { hostname } from 'node:os';
import type { Logger } from 'pino';
import { isUrgent } from '@tidemark/api';
import type { NodeMemory, WorkScheduler } from '@tidemark/async';
import {
  advertisedListeners,
  brokerAdvertisedListeners,
  type BrokerConfig,
  brokerListeners,
  configuredListenerName,
  hostAndPort,
  type Listener,
  listenerConfig,
} from '@tidemark/config';
import { BufferPool, type Clock } from '@tidemark/core';
import {
  defaultGrpcLimits,
  GrpcListener,
  ListenerMemory,
  type GrpcLimits,
  type ServiceRegistration,
} from '@tidemark/grpc';
import { FetchSessionCache, KafkaListener, type KafkaService } from '@tidemark/kafka';
import {
  type ConnectionAcceptorOptions,
  type ConnectionLimits,
  type ConnectionThrottle,
  normalizeIpAddress,
  ReceiveMemory,
  type ListenerTls,
  type PeerConnection,
  type TlsMaterial,
} from '@tidemark/net';
import { StartupError } from '@tidemark/node';
import type { SecurityMetrics } from '../metrics/security-metrics.ts';
import { largestPeerMessageBytes } from '../network/peer-limits.ts';
import { maxClientDescriptor, processLimits } from '../process/file-descriptors.ts';
import { oldSpaceLimitBytes } from '../process/heap-limits.ts';
import { openListenerTls } from '../security/listener-tls.ts';
import { RejectionLog } from '../security/rejection-log.ts';
import type { ReloadingTls } from '../security/reloading-tls.ts';
import { httpApiOf } from './http-api.ts';
import { HttpListener, type HttpListenerOptions } from './http-listener.ts';
import { SocketListener } from './socket-listener.ts';

const NOT_ACCEPTED = 'a connection could not be accepted; check the limits for open files and memory';

/** Connection limits of the web console. One browser opens up to six connections. */
const MAX_CONSOLE_CONNECTIONS = { total: 512, perIp: 128 };

interface Bound {
  readonly listener: Listener;
  readonly port: number;
  readonly grpc: GrpcListener | undefined;
  readonly kafka: KafkaListener | undefined;
  readonly sockets: SocketListener | undefined;
  readonly http: HttpListener | undefined;
  readonly tls: ReloadingTls | undefined;
}

export interface ListenersOptions {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly scheduler: WorkScheduler;
  readonly memory: NodeMemory;
  readonly log: Logger;
  readonly http: Omit<HttpListenerOptions, 'onNotAccepted'>;
  readonly metrics: SecurityMetrics;
}

/**
 * Memory for requests that are being received. CLIENT includes the Kafka protocol. Peers have a separate
 * budget, so that client traffic cannot block traffic between nodes.
 */
export interface ListenerMemoryPools {
  readonly CLIENT: ListenerMemory;
  readonly PEER: ReceiveMemory;
}

/**
 * Returns the connection limits for a listener. Clients cannot use all file descriptors, so that some remain
 * for files and for connections between nodes.
 */
function connectionLimits(config: BrokerConfig, kind: 'CLIENT' | 'PEER'): ConnectionLimits {
  return {
    maxConnections: config.get('max.connections'),
    maxConnectionsPerIp: config.get('max.connections.per.ip'),
    maxDescriptor: kind === 'CLIENT' ? maxClientDescriptor(processLimits()) : Infinity,
  };
}

/** Limits for client listeners. */
function clientLimits(config: BrokerConfig): GrpcLimits {
  return {
    ...defaultGrpcLimits,
    ...connectionLimits(config, 'CLIENT'),
    maxRequestBytes: config.get('socket.request.max.bytes'),
    maxIdleMs: config.get('connections.max.idle.ms'),
  };
}

/** The memory for PEER listeners holds one message of the maximum size. */
export function createListenerMemoryPools(config: BrokerConfig, memory: NodeMemory): ListenerMemoryPools {
  const buffers = new BufferPool();
  return {
    CLIENT: new ListenerMemory(memory, buffers),
    PEER: new ReceiveMemory(largestPeerMessageBytes(config), buffers),
  };
}

function bindFailure(listener: Listener, cause: unknown): StartupError {
  const { code } = cause as NodeJS.ErrnoException;
  const where = `${configuredListenerName(listener)} ${hostAndPort(listener.host, listener.port)}`;
  const key = 'set another port in `listeners`';
  switch (code ?? '') {
    case 'EADDRINUSE':
      return new StartupError(
        `cannot listen on ${where}: the port is in use`,
        `stop the process that uses it, or ${key}`,
        { cause },
      );
    case 'EACCES':
      return new StartupError(
        `cannot listen on ${where}: this user has no permission to use the port`,
        `use a port above 1023: ${key}`,
        { cause },
      );
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
      return new StartupError(
        `cannot listen on ${where}: this machine has no such address`,
        'set one of its addresses, or 0.0.0.0 for all of them, in `listeners`',
        { cause },
      );
    default:
      return new StartupError(`cannot listen on ${where}: ${String(cause)}`, key, { cause });
  }
}

export class Listeners {
  readonly #bound: readonly Bound[];
  readonly #config: BrokerConfig;
  readonly #received: ListenerMemoryPools;

  private constructor(config: BrokerConfig, bound: readonly Bound[], received: ListenerMemoryPools) {
    this.#config = config;
    this.#received = received;
    this.#bound = bound;
  }

  /**
   * Binds all listeners or none. Throws `StartupError`. The HTTP listener responds immediately and reports
   * that the node is starting.
   */
  static async bind(options: ListenersOptions): Promise<Listeners> {
    const { config } = options;
    const bound: Bound[] = [];
    const received = createListenerMemoryPools(config, options.memory);
    const fetchSessions = new FetchSessionCache(config.get('max.incremental.fetch.session.cache.slots'));
    try {
      for (const listener of brokerListeners(config)) {
        bound.push(await bindOne(listener, options, received, fetchSessions));
      }
    } catch (thrown) {
      await new Listeners(config, bound, received).close(0);
      throw thrown;
    }
    return new Listeners(config, bound, received);
  }

  /** Bound ports by listener name. */
  get ports(): ReadonlyMap<string, number> {
    return new Map(this.#bound.map(({ listener, port }) => [listener.name, port]));
  }

  /** Bound `host:port` by listener name. */
  get addresses(): Readonly<Record<string, string>> {
    return Object.fromEntries(
      this.#bound.map(({ listener, port }) => [listener.name, hostAndPort(listener.host, port)]),
    );
  }

  /** The addresses that this node registers for clients and other nodes. */
  get advertised(): readonly Listener[] {
    return advertisedListeners(
      brokerListeners(this.#config),
      brokerAdvertisedListeners(this.#config),
      hostname(),
      this.ports,
    );
  }

  /**
   * Applies `max.connections` and `max.connections.per.ip` to new client connections. The PEER listener keeps
   * the limits that it had at startup.
   */
  limitConnections(config: BrokerConfig): void {
    const counts = {
      maxConnections: config.get('max.connections'),
      maxConnectionsPerIp: config.get('max.connections.per.ip'),
    };
    for (const { grpc, kafka } of this.#clients) (grpc ?? kafka)?.limitConnections(counts);
  }

  /** Throttles new connections of clients. */
  throttleClients(throttle: ConnectionThrottle): void {
    for (const { grpc, kafka } of this.#clients) (grpc ?? kafka)?.throttleWith(throttle);
  }

  /** Starts to serve calls on every gRPC listener. */
  serve(kind: 'CLIENT', servicesOf: (listener: Listener) => readonly ServiceRegistration[]): void {
    for (const { listener, grpc } of this.#bound) {
      if (listener.kind !== kind || grpc === undefined) continue;
      grpc.serve(servicesOf(listener));
    }
  }

  /**
   * Calls `onConnection` for every connection to the PEER or CONSOLE listener, if the node has a listener of
   * that kind.
   */
  serveSockets(
    kind: 'PEER' | 'CONSOLE',
    onConnection: (socket: Socket, connection: PeerConnection) => void,
  ): void {
    for (const { listener, sockets } of this.#bound) if (listener.kind === kind) sockets?.serve(onConnection);
  }

  /** Starts to serve the Kafka protocol on every KAFKA listener. */
  serveKafka(serviceOf: (listener: Listener) => KafkaService): void {
    for (const { listener, kafka } of this.#bound) kafka?.serve(serviceOf(listener));
  }

  /**
   * Returns the current TLS certificate and trusted CAs for connections to peers. Call it for each
   * connection, because the files can be reloaded. Undefined if the PEER listener does not use TLS.
   */
  get peerTls(): (() => TlsMaterial) | undefined {
    const tls = this.#bound.find(({ listener }) => listener.kind === 'PEER')?.tls;
    return tls === undefined ? undefined : () => tls.material;
  }

  /** All listeners except HTTP, with their bound ports. */
  get states(): readonly (Listener & Pick<Bound, 'tls'> & { readonly connectionCount: number })[] {
    return this.#bound.flatMap(({ listener, port, tls, grpc, kafka, sockets }) => {
      const server = grpc ?? kafka ?? sockets;
      return server === undefined
        ? []
        : [{ ...listener, port, tls, connectionCount: server.connectionCount }];
    });
  }

  get connectionCount(): number {
    return this.states.reduce((sum, { connectionCount }) => sum + connectionCount, 0);
  }

  /** Memory for requests that are being received, by listener kind. */
  get received(): ListenerMemoryPools {
    return this.#received;
  }

  /**
   * Called when the node withdraws because its disk hangs. Requests that wait for the disk end with their
   * connection, so that clients do not wait for their timeout. Clients may connect again, and are then sent
   * to other nodes.
   */
  disconnectClients(): void {
    for (const { grpc, kafka } of this.#clients) (grpc ?? kafka)?.disconnect();
  }

  /**
   * Closes the client listeners before the PEER listener, because pending client requests may need other
   * nodes.
   */
  async closeClients(graceMs: number): Promise<void> {
    await Promise.all(this.#clients.map(async ({ grpc, kafka }) => (grpc ?? kafka)?.close(graceMs)));
  }

  /** Gives Kafka clients up to `maxMs` to follow the partitions that this broker has handed over. */
  async kafkaClientsDeparted(maxMs: number): Promise<void> {
    await Promise.all(this.#bound.map(async ({ kafka }) => kafka?.departed(maxMs)));
  }

  get #clients(): readonly Bound[] {
    return this.#bound.filter(({ listener }) => listener.kind === 'CLIENT' || listener.kind === 'KAFKA');
  }

  /**
   * Stops accepting connections and lets pending calls finish for up to `graceMs`. The HTTP listener closes
   * last, so that it can report the shutdown.
   */
  async close(graceMs: number): Promise<void> {
    for (const { tls } of this.#bound) tls?.close();
    await Promise.all(
      this.#bound.map(async ({ grpc, kafka, sockets }) => (grpc ?? kafka ?? sockets)?.close(graceMs)),
    );
    await Promise.all(this.#bound.map(async ({ http }) => http?.close()));
  }
}

async function bindOne(
  listener: Listener,
  options: ListenersOptions,
  received: ListenerMemoryPools,
  fetchSessions: FetchSessionCache,
): Promise<Bound> {
  const { kind } = listener;
  const unused = { grpc: undefined, kafka: undefined, sockets: undefined, http: undefined, tls: undefined };
  const onNotAccepted = (cause: Error): void =>
    options.log.error({ listener: listener.name, err: cause }, NOT_ACCEPTED);
  if (kind === 'HTTP') {
    const http = new HttpListener({ ...options.http, onNotAccepted });
    return { ...unused, listener, port: await bindListener(listener, http), http };
  }
  const { config, clock, log } = options;
  const api = kind === 'CLIENT' ? await httpApiOf(config, listener, log) : undefined;
  const tls = openListenerTls(config, {
    listener: listener.name,
    clock,
    log,
    onReplaced: (each) => server.replaceTls(each),
  });
  if (tls !== undefined) options.metrics.watchCertificates(listener.name, tls);
  const protocol = protocolOf(listener, options, received, fetchSessions, {
    tls: tls && tlsOptions(listener, tls, options),
    onNotAccepted,
    api,
  });
  const server = (protocol.grpc ?? protocol.kafka ?? protocol.sockets)!;
  try {
    return {
      ...unused,
      listener,
      ...protocol,
      port: await bindListener(listener, server),
      tls,
    };
  } catch (thrown) {
    tls?.close();
    throw thrown;
  }
}

/** The server for the listener's protocol. */
function protocolOf(
  { kind }: Listener,
  { config, scheduler }: ListenersOptions,
  received: ListenerMemoryPools,
  fetchSessions: FetchSessionCache,
  {
    api,
    ...accepting
  }: Pick<ConnectionAcceptorOptions, 'tls' | 'onNotAccepted'> & { api: GrpcLimits['http'] },
): Partial<Pick<Bound, 'grpc' | 'kafka' | 'sockets'>> {
  if (kind === 'PEER') {
    // gRPC connections between nodes negotiate `h2` with ALPN. The connections that carry node-to-node
    // messages do not use ALPN.
    return {
      sockets: new SocketListener({ ...accepting, alpn: ['h2'], limits: connectionLimits(config, kind) }),
    };
  }
  if (kind === 'CONSOLE') {
    const limits = {
      ...connectionLimits(config, 'CLIENT'),
      maxConnections: MAX_CONSOLE_CONNECTIONS.total,
      maxConnectionsPerIp: Math.min(MAX_CONSOLE_CONNECTIONS.perIp, config.get('max.connections.per.ip')),
    };
    return { sockets: new SocketListener({ ...accepting, alpn: ['http/1.1'], limits }) };
  }
  const limits = clientLimits(config);
  if (kind === 'KAFKA') {
    const kafkaLimits = { ...limits, heapBytes: oldSpaceLimitBytes() };
    return {
      kafka: new KafkaListener({
        ...accepting,
        limits: kafkaLimits,
        fetchSessions,
        received: received.CLIENT,
      }),
    };
  }
  return {
    grpc: new GrpcListener(
      { ...limits, scheduling: { scheduler, isUrgent }, http: api },
      accepting.tls,
      received.CLIENT,
      accepting.onNotAccepted,
    ),
  };
}

function tlsOptions(
  { name, kind }: Listener,
  { material }: ReloadingTls,
  { config, clock, log, memory, metrics, scheduler }: ListenersOptions,
): ListenerTls {
  const rejections = new RejectionLog(clock, log, 'a TLS connection was rejected', () => {
    metrics.rejectedHandshakes += 1;
  });
  const ownerOf = (socket: Socket): string => normalizeIpAddress(socket.remoteAddress ?? '');
  const forClients: Pick<ListenerTls, 'schedule' | 'openAccount'> = {
    schedule: (socket, handshake) =>
      scheduler.enqueue({ owner: ownerOf(socket), lane: socket }, 'opening', handshake),
    openAccount: (socket, end) => memory.open(ownerOf(socket), { end }),
  };
  return {
    material,
    // Other nodes never wait behind clients, or for their memory.
    ...(kind !== 'PEER' && forClients),
    clientAuth: listenerConfig(config, name, 'ssl.client.auth'),
    onRefused: (remoteAddress, reason) => rejections.report({ listener: name, remoteAddress, reason }),
  };
}

/** Returns the bound port. Throws `StartupError`. */
export async function bindListener(
  listener: Listener,
  server: { listen(host: string, port: number): Promise<number> },
): Promise<number> {
  const { host, port, isImplicit = false } = listener;
  try {
    return await server.listen(host, port);
  } catch (cause) {
    if (isImplicit && port !== 0) return bindListener({ ...listener, port: 0 }, server);
    throw bindFailure(listener, cause);
  }
}
