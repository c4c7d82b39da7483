// Channel credentials that secure each connection with a function, so that every handshake can use other
// certificates. See README.md.

import type { Socket } from 'node:net';
import { CallCredentials, ChannelCredentials, experimental } from '@grpc/grpc-js';

/** grpc-js marks these methods as internal and does not export their types. */
type Connector = ReturnType<ChannelCredentials['_createSecureConnector']>;
type Target = Parameters<ChannelCredentials['_createSecureConnector']>[0];

/**
 * Performs the handshake on a connected socket. `host` is the name or address of the server without the port.
 */
export type SecureSocket = (socket: Socket, host: string) => Promise<Socket>;

export class ConnectorCredentials extends ChannelCredentials {
  readonly #secure: SecureSocket;

  constructor(secure: SecureSocket) {
    super();
    this.#secure = secure;
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  override _createSecureConnector(target: Target, _options: unknown, call?: CallCredentials): Connector {
    const host = experimental.splitHostPort(target.path)?.host ?? target.path;
    return {
      connect: async (socket: Socket) => ({ socket: await this.#secure(socket, host), secure: true }),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => call ?? CallCredentials.createEmpty(),
      destroy: () => undefined,
    };
  }
}
