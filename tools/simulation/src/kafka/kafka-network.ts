// The network between Kafka clients and brokers. A listener is created when the first client connects to its
// broker.

import { RequestMetrics } from '@tidemark/broker';
import { type SimWorld } from '../cluster/nodes/sim-world.ts';
import { type NodeSimClock } from '../ports/node-sim-clock.ts';
import { type SimPrng } from '../ports/sim-prng.ts';
import { SimKafkaListener } from './sim-kafka-listener.ts';
import { SimStream } from './sim-stream.ts';

/** How soon the connections of an ended process are closed, in milliseconds. */
const CLOSE_WITHIN_MS = 30;

interface OpenConnection {
  readonly link: string;
  readonly brokerEnd: SimStream;
  readonly brokerClock: NodeSimClock;
}

export class KafkaNetwork {
  readonly #world: SimWorld;
  readonly #prng: SimPrng;
  /** Shared by all brokers: nothing reads them, and they are costly to create. */
  readonly #metrics = new RequestMetrics();
  readonly #connections = new Set<OpenConnection>();
  /** As `client broker`. */
  readonly #cuts = new Set<string>();

  constructor(world: SimWorld, prng: SimPrng) {
    this.#world = world;
    this.#prng = prng;
    this.#closeOrphans();
  }

  /** Returns the client's end, or undefined if the broker refuses the connection. */
  connect(client: string, broker: number): SimStream | undefined {
    const { clock, hosts, violations } = this.#world;
    const serving = hosts.find(({ id }) => (id as number) === broker)?.node?.serving;
    if (serving === undefined) return undefined;
    const listener =
      serving.clients instanceof SimKafkaListener
        ? serving.clients
        : new SimKafkaListener(serving, this.#metrics, violations.report, this.#prng);
    const link = `${client} ${broker}`;
    const brokerClock = serving.env.clock;
    serving.disconnect ??= () => {
      for (const open of this.#connections) if (open.brokerClock === brokerClock) open.brokerEnd.destroy();
    };
    const isCut = (): boolean => this.#cuts.has(link);
    const [clientEnd, brokerEnd] = SimStream.pair(clock, brokerClock, { prng: this.#prng, isCut });
    this.#connections.add({ link, brokerEnd, brokerClock });
    listener.accept(brokerEnd, client);
    return clientEnd;
  }

  /** Resets one of the connections, or blocks its link for a while. */
  injectFault(): void {
    const { clock } = this.#world;
    const connection = [...this.#connections][this.#prng.below(Math.max(1, this.#connections.size))];
    if (connection === undefined) return;
    const { link, brokerEnd } = connection;
    const isReset = this.#prng.chance(2);
    clock.trace.note(isReset ? 'client reset' : 'client cut', link);
    if (isReset) brokerEnd.destroy();
    else {
      this.#cuts.add(link);
      clock.after(20 + this.#prng.below(800), () => this.#cuts.delete(link));
    }
  }

  heal(): void {
    this.#cuts.clear();
  }

  #closeOrphans(): void {
    this.#world.clock.after(CLOSE_WITHIN_MS, () => {
      for (const connection of this.#connections) {
        if (connection.brokerClock.isDead) connection.brokerEnd.destroy();
        if (connection.brokerEnd.isClosed) this.#connections.delete(connection);
      }
      this.#closeOrphans();
    });
  }
}
