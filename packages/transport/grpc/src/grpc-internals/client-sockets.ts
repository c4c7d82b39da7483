// Exposes the TCP sockets of a grpc-js channel by hooking its credentials, the only place to which grpc-js
// passes them. See README.md.

import type { Socket } from 'node:net';
import type { ChannelCredentials } from '@grpc/grpc-js';

/**
 * Calls the listener for each new connection, after its TLS handshake. It changes `credentials`, so they must
 * not be shared.
 */
export function onClientSocket(credentials: ChannelCredentials, listener: (socket: Socket) => void): void {
  const create = credentials._createSecureConnector.bind(credentials);
  credentials._createSecureConnector = (...parameters) => {
    const connector = create(...parameters);
    const connect = connector.connect.bind(connector);
    connector.connect = async (socket) => {
      const result = await connect(socket);
      listener(socket);
      return result;
    };
    return connector;
  };
}
