// The addresses of brokers, in the order in which to query them. Brokers that recently failed to respond are queried last.
import type { Clock } from '@tidemark/core';
import type { BrokerInfo } from './cluster-info.ts';

/** How long a broker that failed to respond is queried only after all others. */
const SUSPECT_MS = 10_000;

export class BrokerAddresses {
  readonly #bootstrap: readonly string[];
  readonly #clock: Clock;
  #brokers: ReadonlyMap<number, BrokerInfo> = new Map();
  #nextIndex = 0;
  /** By address: the time until which other brokers are preferred. */
  readonly #suspectedUntil = new Map<string, number>();

  constructor(bootstrap: readonly string[], clock: Clock) {
    this.#bootstrap = bootstrap;
    this.#clock = clock;
  }

  get brokers(): readonly BrokerInfo[] {
    return [...this.#brokers.values()];
  }

  /** The addresses of all brokers that are not fenced, and the bootstrap addresses. */
  get all(): readonly string[] {
    const known = this.brokers.filter(({ fenced }) => !fenced).map(addressOf);
    return [...new Set([...known, ...this.#bootstrap])];
  }

  /** Without brokers that recently failed to respond. */
  get trusted(): readonly string[] {
    const nowMs = this.#clock.monotonicMs();
    return this.all.filter((address) => (this.#suspectedUntil.get(address) ?? -Infinity) <= nowMs);
  }

  learn(brokers: readonly BrokerInfo[]): void {
    this.#brokers = new Map(brokers.map((broker) => [broker.id, broker]));
  }

  of(brokerId: number): string | undefined {
    const broker = this.#brokers.get(brokerId);
    return broker === undefined ? undefined : addressOf(broker);
  }

  avoid(address: string): void {
    this.#suspectedUntil.set(address, this.#clock.monotonicMs() + SUSPECT_MS);
  }

  /** Rotates with each call. */
  next(): string {
    const { trusted } = this;
    const addresses = trusted.length > 0 ? trusted : this.all;
    return addresses[this.#nextIndex++ % addresses.length]!;
  }

  /** All addresses. Each call starts with another one. */
  roundRobin(): string[] {
    const { trusted } = this;
    const first = this.#nextIndex++ % Math.max(1, trusted.length);
    const suspectedUntil = this.all.filter((address) => !trusted.includes(address));
    return [...trusted.slice(first), ...trusted.slice(0, first), ...suspectedUntil];
  }
}

const addressOf = ({ host, port }: BrokerInfo): string => `${host}:${port}`;
