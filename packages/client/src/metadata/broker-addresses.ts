// The addresses of brokers, in the order in which to query them. Brokers that recently failed to respond are
// queried last.
import { hostAndPort } from '@tidemark/config';
import type { Clock } from '@tidemark/core';
import type { BrokerInfo } from './cluster-info.ts';

/** How long a broker that failed to respond is queried only after all others. */
const SUSPECT_MS = 10_000;

/**
 * Knowledge about brokers that all clients created by one `connect()` share. Only the first client then has
 * to wait for a dead address. A new or long-idle client also finds the cluster when all hosts that it knows
 * are gone.
 */
export class SharedAddresses {
  /** Map from an unresponsive address to the monotonic time until which other brokers are preferred. */
  readonly suspectedUntil = new Map<string, number>();
  /** The brokers in the latest metadata that any of the clients has received. */
  brokers: readonly BrokerInfo[] = [];
}

export class BrokerAddresses {
  readonly #bootstrap: readonly string[];
  readonly #clock: Clock;
  #brokers: ReadonlyMap<number, BrokerInfo> = new Map();
  #nextIndex = 0;
  readonly #shared: SharedAddresses;

  constructor(bootstrap: readonly string[], clock: Clock, shared = new SharedAddresses()) {
    this.#shared = shared;
    this.#bootstrap = bootstrap;
    this.#clock = clock;
  }

  get brokers(): readonly BrokerInfo[] {
    return [...this.#brokers.values()];
  }

  /** The addresses of all brokers that are not fenced, and the bootstrap addresses. */
  get all(): readonly string[] {
    const unfenced = (brokers: readonly BrokerInfo[]) =>
      brokers.filter(({ fenced }) => !fenced).map(brokerAddress);
    return [...new Set([...unfenced(this.brokers), ...this.#bootstrap, ...unfenced(this.#shared.brokers)])];
  }

  /** All addresses except those of brokers that are fenced or recently failed to respond. */
  get trusted(): readonly string[] {
    const nowMs = this.#clock.monotonicMs();
    const fenced = fencedAddresses(this.#brokers.size > 0 ? this.brokers : this.#shared.brokers);
    return this.all.filter(
      (address) => !fenced.has(address) && (this.#shared.suspectedUntil.get(address) ?? -Infinity) <= nowMs,
    );
  }

  /** The bootstrap addresses that no broker advertises. Each may lead to any broker. */
  get aliases(): readonly string[] {
    const advertised = this.brokers.map(brokerAddress);
    return advertised.length === 0 ? [] : this.#bootstrap.filter((address) => !advertised.includes(address));
  }

  learn(brokers: readonly BrokerInfo[]): void {
    this.#brokers = new Map(brokers.map((broker) => [broker.id, broker]));
  }

  share(): void {
    if (this.#brokers.size > 0) this.#shared.brokers = this.brokers;
  }

  of(brokerId: number): string | undefined {
    const broker = this.#brokers.get(brokerId);
    return broker === undefined ? undefined : brokerAddress(broker);
  }

  avoid(address: string): void {
    this.#shared.suspectedUntil.set(address, this.#clock.monotonicMs() + SUSPECT_MS);
  }

  /** Returns the next address in round-robin order, choosing among the trusted addresses if there are any. */
  next(): string {
    const { trusted } = this;
    const addresses = trusted.length > 0 ? trusted : this.all;
    return addresses[this.#nextIndex++ % addresses.length]!;
  }

  /**
   * Returns all addresses, with the trusted addresses first. Each call rotates the trusted addresses by one.
   */
  roundRobin(): string[] {
    const { trusted } = this;
    const first = this.#nextIndex++ % Math.max(1, trusted.length);
    const suspectedUntil = this.all.filter((address) => !trusted.includes(address));
    return [...trusted.slice(first), ...trusted.slice(0, first), ...suspectedUntil];
  }
}

type ListedBroker = Pick<BrokerInfo, 'host' | 'port' | 'fenced'>;

export const brokerAddress = ({ host, port }: ListedBroker): string => hostAndPort(host, port);

/** Returns the addresses of fenced brokers, except for addresses that an unfenced broker now uses. */
export function fencedAddresses(brokers: readonly ListedBroker[]): ReadonlySet<string> {
  const addresses = new Set(brokers.filter(({ fenced }) => fenced).map(brokerAddress));
  for (const broker of brokers) if (!broker.fenced) addresses.delete(brokerAddress(broker));
  return addresses;
}
