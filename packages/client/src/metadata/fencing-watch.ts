// Learns which brokers the controller has fenced. It watches the metadata on two brokers, because a watched
// broker cannot report its own failure. Unlike probes, the watches cost no messages while the list of brokers
// stays the same.
import type { Clock } from '@tidemark/core';
import type { Connections } from '../connection/connections.ts';
import { brokerAddress, fencedAddresses, type BrokerAddresses } from './broker-addresses.ts';
import { MetadataWatch, type WatchedMetadata } from './metadata-watch.ts';

export interface FencingWatchOptions {
  readonly connections: Connections;
  readonly addresses: BrokerAddresses;
  readonly clock: Clock;
  readonly random: () => number;
  /** Called when a broker has become fenced, before its calls are ended. */
  readonly onFenced: (address: string) => void;
}

export class FencingWatch {
  readonly #options: FencingWatchOptions;
  readonly #onChange: () => void;
  readonly #watches: readonly MetadataWatch[];
  #releases: readonly (() => void)[] | undefined;
  #latest: WatchedMetadata | undefined;
  #fenced: ReadonlySet<string> = new Set();

  constructor(options: FencingWatchOptions, onChange: () => void) {
    const { connections, clock, random } = options;
    this.#options = options;
    this.#onChange = onChange;
    this.#watches = [1, 0].map((other) => {
      let turn: number | undefined;
      const candidates = (): readonly string[] => this.#candidates(this.#watches[other]!.address);
      return new MetadataWatch({
        clock,
        random,
        open: (address, method) =>
          connections.closed ? undefined : connections.unobservedStream(address, method),
        nextAddress: () => {
          const addresses = candidates();
          turn = turn === undefined ? Math.floor(random() * addresses.length) : turn + 1;
          return addresses[turn % addresses.length];
        },
        addressCount: () => candidates().length,
        topics: () => [],
        onMetadata: (metadata) => this.#receive(metadata, this.#watches[other]!),
      });
    });
  }

  /**
   * Whether the broker at this address is known to be fenced. Returns false while no watch is live, because
   * the broker may have returned unnoticed.
   */
  isFenced(address: string): boolean {
    return this.#fenced.has(address) && this.#watches.some(({ isLive }) => isLive);
  }

  start(): void {
    // Watching is pointless in a cluster with one broker, which cannot report its own failure.
    if (this.#options.addresses.brokers.length === 1) return;
    this.#releases ??= this.#watches.map((watch) => watch.hold(false));
  }

  /**
   * Stops the watches after a delay of some seconds, because the next call may go to the same failed broker.
   */
  stopLater(): void {
    this.#releases?.forEach((release, at) => {
      this.#watches[at]!.keep();
      release();
    });
    this.#releases = undefined;
  }

  close(): void {
    for (const watch of this.#watches) watch.close();
  }

  /**
   * Returns the addresses that a watch may use. They exclude `taken`, the address of the other watch, and are
   * in a different rack if possible, so that both watches are unlikely to fail together.
   */
  #candidates(taken?: string): readonly string[] {
    const { addresses } = this.#options;
    // Without metadata of its own, the client keeps to the addresses that it already knows. It has never used
    // the advertised addresses and may be unable to reach them.
    if (addresses.brokers.length === 0)
      return addresses.all.filter((address) => address !== taken && !this.isFenced(address));
    const isCurrent = this.#watches.some(({ isLive }) => isLive);
    const brokers = isCurrent ? this.#latest!.brokers.filter(({ fenced }) => !fenced) : addresses.brokers;
    const others = brokers.filter((broker) => brokerAddress(broker) !== taken);
    const takenRack = brokers.find((broker) => brokerAddress(broker) === taken)?.rack;
    const elsewhere = others.filter(({ rack }) => rack !== takenRack);
    return (elsewhere.length > 0 ? elsewhere : others).map(brokerAddress);
  }

  #receive(metadata: WatchedMetadata, other: MetadataWatch): void {
    if (other.isLive && metadata.metadataOffset < this.#latest!.metadataOffset) return;
    const before = this.#fenced;
    this.#latest = metadata;
    this.#fenced = fencedAddresses(metadata.brokers);
    for (const address of this.#fenced) if (!before.has(address)) this.#options.onFenced(address);
    this.#onChange();
    // Move the other watch if its broker is no longer suitable. The watch that delivered this metadata is
    // never moved, or else it could cycle between brokers that each report themselves as fenced.
    if (other.address !== undefined && !this.#candidates().includes(other.address)) other.restart();
  }
}
