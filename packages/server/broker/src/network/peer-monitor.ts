// Ends the calls of all clients in this process to a broker as soon as the controller has fenced it. A remote
// client has to watch other brokers for that, whereas this node has the metadata itself.

import { clientEndpoint } from '@tidemark/api';
import type { WorkScheduler } from '@tidemark/async';
import {
  AbortableConnection,
  fencedAddresses,
  type ConnectionObserver,
  type Transport,
} from '@tidemark/client/internal';
import type { MetadataImage } from '@tidemark/controller';
import type { Clock } from '@tidemark/core';
import type { MetadataNode } from '@tidemark/quorum';

const fencedPeers = (image: MetadataImage): ReadonlySet<string> =>
  fencedAddresses(
    image.brokers().map((broker) => ({ ...clientEndpoint(broker, 'PEER')!, fenced: broker.fenced })),
  );

export class PeerMonitor implements ConnectionObserver {
  readonly clock: Clock;
  readonly #scheduler: WorkScheduler;
  readonly #busy = new Set<AbortableConnection>();
  #fenced: ReadonlySet<string>;

  /** `reconnect` replaces the connection to an address that the clients share. */
  constructor(
    { clock, scheduler }: { readonly clock: Clock; readonly scheduler: WorkScheduler },
    metadata: Pick<MetadataNode, 'image' | 'onImage'>,
    reconnect: (address: string) => void,
  ) {
    this.clock = clock;
    this.#scheduler = scheduler;
    this.#fenced = fencedPeers(metadata.image);
    metadata.onImage((image, previous) => {
      if (image.parts.brokers === previous.parts.brokers) return;
      const before = this.#fenced;
      this.#fenced = fencedPeers(image);
      // Reconnect both when a broker is fenced and when it is unfenced. A call made while the broker was
      // fenced may have started a connection attempt that still hangs.
      for (const address of new Set([...before, ...this.#fenced]))
        if (before.has(address) !== this.#fenced.has(address)) reconnect(address);
      for (const connection of this.#busy) this.#abortIfFenced(connection);
    });
  }

  monitor(transport: Transport): Transport {
    return (address) => new AbortableConnection(transport(address), () => transport(address), this);
  }

  onBusy(connection: AbortableConnection): void {
    this.#busy.add(connection);
    this.#abortIfFenced(connection);
  }

  onIdle(connection: AbortableConnection): void {
    this.#busy.delete(connection);
  }

  /**
   * Aborts the connection's calls if its broker is fenced. The abort is deferred, so that the rest of the
   * node applies the new metadata image before the failed callers look for new leaders. It takes a
   * turn, because thousands of connections can lead to one broker.
   */
  #abortIfFenced(connection: AbortableConnection): void {
    if (this.#fenced.has(connection.address))
      this.#scheduler.enqueue({ owner: '', lane: this }, 'begun', () => connection.abort());
  }
}
