// Creates the HTTP API of a CLIENT listener. A node without `client.http.enable` never loads its code.

import { hostname } from 'node:os';
import type { Logger } from 'pino';
import {
  advertisedListeners,
  brokerAdvertisedListeners,
  brokerListeners,
  isSasl,
  isTls,
  listenerProtocol,
  type BrokerConfig,
  type Listener,
} from '@tidemark/config';
import { disabledHttpServer, type GrpcLimits } from '@tidemark/grpc';

export async function httpApiOf(
  config: BrokerConfig,
  { name }: Listener,
  log: Logger,
): Promise<GrpcLimits['http']> {
  if (!config.get('client.http.enable')) return () => disabledHttpServer;
  const { ApiServer } = await import('@tidemark/http');
  const protocol = listenerProtocol(config, name);
  const listeners = brokerListeners(config);
  const advertised = advertisedListeners(listeners, brokerAdvertisedListeners(config), hostname(), new Map());
  return (shared) =>
    new ApiServer(shared, {
      allowedOrigins: config.get('client.http.allowed.origins'),
      // A page that points its own name at this node fails the check of the certificate, or has no login.
      ownHosts: isTls(protocol) || isSasl(protocol) ? 'any' : advertised.map(({ host }) => host),
      onBug: (cause) => log.error({ err: cause, listener: name }, 'a request to the HTTP API failed'),
    });
}
