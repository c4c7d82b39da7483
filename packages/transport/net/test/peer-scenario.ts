// What the tests of the network between nodes share: networks with listeners on local ports, and connections
// that misbehave.
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { Clock, Network, NodeId, Timer, PeerEndpoint } from '@tidemark/core';
import { ReceiveMemory } from '@tidemark/net';
import { SocketListener } from '../../../server/broker/src/listeners/socket-listener.ts';
import { NodeClock } from '../../../server/broker/src/process/node-clock.ts';
import { TcpNetwork, type TcpNetworkOptions } from '../src/peer/tcp-network.ts';

export const LIMIT_BYTES = 4 * 1024 * 1024;
const LOCAL = '127.0.0.1';

/** A real clock whose timers run only when the test fires them. */
export class HandClock extends NodeClock implements Clock {
  readonly #timers = new Set<{ readonly delayMs: number; readonly callback: () => void }>();

  override setTimer(delayMs: number, callback: () => void): Timer {
    const timer = { delayMs, callback };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  fire(delayMs: number): void {
    for (const timer of [...this.#timers]) {
      if (timer.delayMs === delayMs && this.#timers.delete(timer)) timer.callback();
    }
  }
}

/** A clock that the test advances. Timers run normally, and move it to their time if it is behind. */
export class ManualClock extends NodeClock implements Clock {
  nowMs = 0;

  override monotonicMs(): number {
    return this.nowMs;
  }

  override setTimer(delayMs: number, callback: () => void): Timer {
    const dueMs = this.nowMs + delayMs;
    return super.setTimer(delayMs, () => {
      this.nowMs = Math.max(this.nowMs, dueMs);
      callback();
    });
  }
}

export const until = async (condition: () => boolean): Promise<void> => {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve));
};

/** A local TCP server that records its connections. */
export async function tcpServer(
  onConnection: (socket: Socket) => void,
): Promise<{ readonly server: Server; readonly sockets: Socket[]; readonly port: number }> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => socket.destroy());
    onConnection(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, LOCAL, resolve));
  return { server, sockets, port: (server.address() as AddressInfo).port };
}

/** Connects, sends data and returns everything that arrives until the other side closes the connection. */
export function responseTo(port: number, ...data: readonly Uint8Array[]): Promise<Buffer> {
  return new Promise((resolve) => {
    const received: Buffer[] = [];
    const socket = connect(port, LOCAL, () => {
      for (const part of data) socket.write(part);
    });
    socket.on('data', (chunk) => received.push(chunk));
    socket.on('error', () => socket.destroy());
    socket.on('close', () => resolve(Buffer.concat(received)));
  });
}

/**
 * Resends until the message arrives, like the protocols above the network. Earlier messages may arrive first.
 */
export async function sendUntilHeard(from: Network, to: Network, byte: number): Promise<void> {
  const arrived = new Promise<void>((resolve) => {
    to.onMessage(({ payload }) => {
      if (payload[0] === byte) resolve();
    });
  });
  const retry = setInterval(() => from.send(to.self, new Uint8Array([byte])), 10);
  await arrived;
  clearInterval(retry);
}

/** Nodes 1, 2 and 3 on local ports. */
export class ThreeNodes {
  readonly limitBytes = LIMIT_BYTES;
  readonly nodes: readonly [TcpNetwork, TcpNetwork, TcpNetwork];
  readonly rejected: string[] = [];
  readonly problems: string[] = [];
  readonly #listeners = new Map<number, SocketListener>();
  /** Includes those of addresses that a node no longer has. */
  readonly #all: SocketListener[] = [];
  readonly #endpoints = new Map<number, PeerEndpoint>();

  private constructor(options: Partial<TcpNetworkOptions>) {
    const node = (self: number): TcpNetwork =>
      new TcpNetwork({
        self: self as NodeId,
        clock: new NodeClock(),
        addressOf: (other) => this.#endpoints.get(other),
        maxQueuedBytes: LIMIT_BYTES,
        maxMessageBytes: LIMIT_BYTES,
        received: new ReceiveMemory(LIMIT_BYTES),
        onRejected: (_address, reason) => this.rejected.push(reason),
        onProblem: (_address, cause) => this.problems.push(cause),
        ...options,
      });
    this.nodes = [node(1), node(2), node(3)];
  }

  static async start(options: Partial<TcpNetworkOptions> = {}): Promise<ThreeNodes> {
    const three = new ThreeNodes(options);
    for (const { self } of three.nodes) await three.listen(self);
    return three;
  }

  portOf(node: number): number {
    return this.#endpoints.get(node)!.port;
  }

  /** From now on, other nodes connect to `node` at this port. Undefined if it has no address. */
  move(node: number, port: number | undefined, host = LOCAL): void {
    if (port === undefined) this.#endpoints.delete(node);
    else this.#endpoints.set(node, { host, port });
  }

  /** Accepts connections to `node`, on a free port by default. */
  async listen(node: number, port = 0): Promise<SocketListener> {
    const listener = new SocketListener({
      alpn: ['h2'],
      limits: { maxConnections: 100, maxConnectionsPerIp: 100, maxDescriptor: Infinity },
      tls: undefined,
      onNotAccepted: () => undefined,
    });
    const bound = await listener.listen(LOCAL, port);
    listener.serve((socket) => this.nodes[node - 1]!.accept(socket));
    this.#listeners.set(node, listener);
    this.#all.push(listener);
    this.move(node, bound);
    return listener;
  }

  /** Closes all connections to `node` and refuses new ones, as if its process had ended. */
  async stopListening(node: number): Promise<void> {
    await this.#listeners.get(node)!.close();
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.close()));
    await Promise.all(this.#all.map((listener) => listener.close()));
  }
}
