// The TLS credentials of grpc-js send the host as the server name even if it is an IP address. RFC 6066
// forbids that, and Node 26 throws. See README.md.

import { isIP } from 'node:net';
import { ChannelCredentials } from '@grpc/grpc-js';

type CreateConnector = ChannelCredentials['_createSecureConnector'];

/**
 * Like the given credentials, but sends no server name to an IP address. The certificate must still contain
 * the address.
 */
export class WithoutIpServerName extends ChannelCredentials {
  readonly #credentials: ChannelCredentials;

  constructor(credentials: ChannelCredentials) {
    super();
    this.#credentials = credentials;
  }

  override _isSecure(): boolean {
    return this.#credentials._isSecure();
  }

  override _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  override _createSecureConnector(...parameters: Parameters<CreateConnector>): ReturnType<CreateConnector> {
    const connector = this.#credentials._createSecureConnector(...parameters);
    const { connectionOptions = {} } = connector as { connectionOptions?: { servername?: string } };
    if (isIP(connectionOptions.servername ?? '') !== 0) delete connectionOptions.servername;
    return connector;
  }
}
