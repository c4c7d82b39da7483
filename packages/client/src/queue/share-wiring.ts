// What share consumers with the same options can share: connections, metadata and the streams for heartbeats. A process with many queues then needs
// no connection, login or metadata watch for each.
import { TidemarkError } from '@tidemark/core';
import type { Connections } from '../connection/connections.ts';
import { createWiring, type ClientOptions, type Wiring } from '../settings/client-settings.ts';
import { ShareHeartbeats } from './share-heartbeats.ts';

export interface ShareWiring extends Wiring {
  readonly heartbeats: ShareHeartbeats;
  /** For records and acknowledgements. A broker rejects new calls on a connection on which too many bytes wait. */
  readonly recordConnections: Pick<Connections, 'channel'>;
  /** Call this once. `recordConnections` throws afterwards. The last consumer closes the connections. */
  release(): void;
}

/**
 * Further consumers get another wiring. Each needs a stream, of which a broker allows 1,000 on a connection. The limit also bounds the work for a
 * change of the metadata, and for one message with heartbeats.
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

  /** Does not connect yet. Throws INVALID_CONFIG. */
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
