// TLS credentials for a channel. Unlike the credentials of grpc-js, they read the certificates for each connection, and never send an IP
// address as the server name.

import type { ChannelCredentials } from '@grpc/grpc-js';
import { secureConnection, type TlsConnectionOptions } from '@tidemark/net';
import { ConnectorCredentials } from '../grpc-internals/connector-credentials.ts';

export function tlsCredentials(options: Omit<TlsConnectionOptions, 'alpn'>): ChannelCredentials {
  const withHttp2 = { ...options, alpn: ['h2'] };
  return new ConnectorCredentials((socket, host) => secureConnection(withHttp2, socket, host));
}
