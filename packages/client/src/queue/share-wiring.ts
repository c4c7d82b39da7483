// Pools the wiring (connections, metadata and heartbeat streams) of share consumers with the same options. A
// process with many queues then does not need a connection, login and metadata watch for each queue.
import { TidemarkError } from '@tidemark/core';
import type { Connections } from '../connection/connections.ts';
import { createWiring, type ClientOptions, type Wiring } from '../settings/client-settings.ts';
import { ShareHeartbeats } from './share-heartbeats.ts';

export interface ShareWiring extends Wiring {
  readonly heartbeats: ShareHeartbeats;
  /**
   * Separate connections for fetches and acknowledgements. A broker rejects new calls on a connection with
   * too many pending bytes, which must not affect heartbeats and metadata.
   */
  readonly recordConnections: Pick<Connections, 'channel'>;
  /**
   * Returns the wiring to the pool, after which `recordConnections` throws. Call it exactly once. The
   * connections close when their last consumer has released them.
   */
  release(): void;
}

/**
 * How many consumers share one set of connections. Each consumer needs a stream, and a broker allows 1,000
 * streams per connection. The limit also bounds the work for one metadata change or heartbeat message.
 */
const MAX_CONSUMERS = 100;

interface Shared {
  readonly parts: Omit<ShareWiring, 'release'> & { readonly recordConnections: Connections };
  consumers: number;
}

export class ShareWiringPool {
  readonly #options: ClientOptions;
  /** The shared connections that have room for another consumer. */
  readonly #available = new Set<Shared>();

  constructor(options: ClientOptions) {
    this.#options = options;
  }

  /**
   * Returns shared connections for one consumer, without connecting yet. Throws INVALID_CONFIG for invalid
   * options.
   */
  acquire(): ShareWiring {
    const [shared = this.#create()] = this.#available;
    shared.consumers += 1;
    if (shared.consumers < MAX_CONSUMERS) this.#available.add(shared);
    else this.#available.delete(shared);
    let isReleased = false;
    const channel: Connections['channel'] = (address) => {
      if (isReleased) throw new TidemarkError('NETWORK_EXCEPTION', 'the client is closed');
      return shared.parts.recordConnections.channel(address);
    };
    const release = (): void => {
      isReleased = true;
      this.#release(shared);
    };
    return { ...shared.parts, recordConnections: { channel }, release };
  }

  #create(): Shared {
    const wiring = createWiring(this.#options);
    const recordConnections = wiring.connections.separate();
    return { parts: { ...wiring, recordConnections, heartbeats: new ShareHeartbeats(wiring) }, consumers: 0 };
  }

  #release(shared: Shared): void {
    shared.consumers -= 1;
    if (shared.consumers > 0) return void this.#available.add(shared);
    this.#available.delete(shared);
    const { metadata, connections, recordConnections } = shared.parts;
    metadata.close();
    connections.close();
    recordConnections.close();
  }
}
