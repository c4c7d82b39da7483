// The network between clients and brokers, modelled on TCP and HTTP/2. Messages of a connection arrive in
// order, and a cut delays them. A connection ends when a process ends or the cut lasts too long. Delays and
// faults follow from the seed.

import type { Transport } from '@tidemark/client/internal';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type ServingBroker } from '../cluster/nodes/simulated-node.ts';
import { type NodeSimClock } from '../ports/node-sim-clock.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { ClientConnection } from './client-connection.ts';
import { checkMemoryLimits } from './memory-checks.ts';
import type { CallCosts } from './sim-gate.ts';
import { SimListener, type ConnectionIdentity, type RequestObserver } from './sim-listener.ts';

/** Keepalive closes a connection after messages have been blocked for this long. */
const KEEPALIVE_MS = 3_000;
const POLL_INTERVAL_MS = 50;

const gatewayName = (address: string): string => `gateway of ${address}`;

export class ClientNetwork {
  readonly #world: SimWorld;
  readonly #prng: SimPrng;
  readonly #listeners = new WeakMap<ServingBroker, SimListener>();
  readonly #connections = new Set<ClientConnection>();
  /** Start times of cuts by `client broker`. */
  readonly #cuts = new Map<string, number>();
  /** The clocks of the processes that take no responses. */
  readonly #stalled = new WeakSet<NodeSimClock>();
  /** Add them before the first client connects. */
  readonly observers: RequestObserver[] = [];
  /** The distance between applications and brokers. Half of it is added to the delay of each message. */
  roundTripMs = 0;
  /** The speed at which a broker gets the responses to the calls that it makes for its clients. */
  forwardedBytesPerMs = Infinity;
  /** Set this before the first client connects, so that requests take time and can be refused. */
  costs: CallCosts | undefined;

  constructor(world: SimWorld, prng: SimPrng) {
    this.#world = world;
    this.#prng = prng;
    this.#check();
  }

  /**
   * The transport of a client process. It ends with the process's clock. With a `principal` such as
   * `User:ann`, the client counts as logged in, and `client` is its host and client ID.
   */
  transport(client: string, clock: NodeSimClock, principal?: string): Transport {
    if (principal === undefined) return this.#transport(client, clock, undefined);
    const caller = { principal, host: client, clientId: client };
    return this.#transport(client, clock, { gate: 'named', caller });
  }

  #transport(client: string, clock: NodeSimClock, identity: ConnectionIdentity | undefined): Transport {
    return (address) => {
      const roundTripMs = (): number => {
        if (identity?.gate !== 'forwarded') return this.roundTripMs;
        return client === gatewayName(address) ? 0 : this.#world.network.roundTripMs;
      };
      const connection = new ClientConnection({
        client,
        address,
        identity,
        clock,
        nowMs: () => this.#world.clock.monotonicMs(),
        delayMs: () => 0.1 + this.#prng.below(1_000) / 500 + roundTripMs() / 2,
        // The gateways of a broker share its open connections to the others.
        handshakeTripMs: () => (identity?.gate === 'forwarded' ? 0 : this.roundTripMs),
        roundTripMs,
        transferMs: (bytes) => (identity?.gate === 'forwarded' ? bytes / this.forwardedBytesPerMs : 0),
        isReading: () => !this.#stalled.has(clock),
        isCut: () => this.#cuts.has(`${client} ${address}`),
        listener: () => this.#listenerAt(address),
      });
      this.#connections.add(connection);
      return connection;
    };
  }

  /** Addresses of all brokers. */
  get addresses(): readonly string[] {
    return this.#world.hosts.map(({ endpoint }) => `${endpoint.host}:${endpoint.port}`);
  }

  /** Blocks all messages between the two until `heal`. */
  cut(client: string, address: string): void {
    this.#world.clock.trace.note('client cut', client, address);
    this.#cuts.set(`${client} ${address}`, this.#world.clock.monotonicMs());
  }

  /**
   * Blocks the calls that two brokers make to each other for their clients, until `heal`. Keepalive does not
   * end them, because a real one takes longer than a failover may.
   */
  cutForwarding(one: string, other: string): void {
    this.#cuts.set(`${gatewayName(one)} ${other}`, Infinity);
    this.#cuts.set(`${gatewayName(other)} ${one}`, Infinity);
  }

  heal(client?: string, address?: string): void {
    if (client === undefined) this.#cuts.clear();
    else this.#cuts.delete(`${client} ${address ?? ''}`);
  }

  /** The process with this clock takes no more responses, but its connections stay open. */
  stopReading(clock: NodeSimClock): void {
    this.#stalled.add(clock);
  }

  /** Resets all connections of a client, as a firewall might. */
  reset(client: string): void {
    this.#world.clock.trace.note('client reset', client);
    for (const connection of this.#connections) {
      if (connection.client === client) connection.break('the connection was reset');
    }
  }

  #listenerAt(address: string): SimListener | undefined {
    const host = this.#world.hosts.find(({ endpoint }) => `${endpoint.host}:${endpoint.port}` === address);
    const serving = host?.node?.serving;
    if (serving === undefined) return undefined;
    let listener = this.#listeners.get(serving);
    if (listener === undefined) {
      listener = new SimListener(
        serving,
        this.observers,
        (caller) => ({
          brokers: [address],
          transport: this.#transport(gatewayName(address), serving.env.clock, { gate: 'forwarded', caller }),
          random: () => this.#prng.below(2 ** 30) / 2 ** 30,
        }),
        this.costs,
      );
      this.#listeners.set(serving, listener);
    }
    return listener;
  }

  /**
   * Lets both ends notice that the other is gone: immediately after a process has ended, through keepalive
   * when messages are blocked.
   */
  #check(): void {
    this.#world.clock.after(POLL_INTERVAL_MS, () => {
      const nowMs = this.#world.clock.monotonicMs();
      for (const connection of this.#connections) {
        const { client, address } = connection;
        const cutMs = this.#cuts.get(`${client} ${address}`) ?? Infinity;
        if (connection.isClosed) {
          connection.break('the client has stopped');
          this.#connections.delete(connection);
        } else if (connection.isPeerDead) connection.break('the connection was closed by the broker');
        else if (nowMs - cutMs > KEEPALIVE_MS) connection.break('keepalive: the broker does not respond');
      }
      checkMemoryLimits(this.#world);
      this.#check();
    });
  }
}
