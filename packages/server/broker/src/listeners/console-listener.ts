// Serves the web console on the CONSOLE listener. A node without that listener never loads its code.

import { hostAndPort, isTls, listenerProtocol } from '@tidemark/config';
import type { ConsoleAuthentication } from '@tidemark/console';
import type { SaslMechanisms } from '@tidemark/kafka';
import { failFastTransport } from '../network/fail-fast-transport.ts';
import type { RequestServer } from '../request-server.ts';
import type { Listeners } from './listeners.ts';

/**
 * Starts the console if the node has a CONSOLE listener. The console closes when the `RequestServer` closes.
 */
export async function serveConsole(
  { context, security }: RequestServer,
  listeners: Listeners,
): Promise<void> {
  const listener = listeners.advertised.find(({ kind }) => kind === 'CONSOLE');
  if (listener === undefined) return;
  const { ConsoleServer } = await import('@tidemark/console');
  const { clock, closing, clusterId, config, gateway, log, memory, metadata, self } = context;
  const { principalOf, sasl } = security.authenticationOf(listener.name);
  const server = new ConsoleServer({
    clock,
    clusterId,
    config,
    memory,
    // The audit log must not depend on logging.level.
    log: log.isLevelEnabled('warn') ? log : log.child({}, { level: 'warn' }),
    nodeId: self,
    advertisedHost: listener.host,
    authentication: sasl === undefined ? { principalOf } : loginWith(sasl),
    namespaceOf: (principal) => metadata.image.access.namespaceUsers.get(principal)?.namespace ?? undefined,
    isMajorityLost: () => {
      const { leader, voters } = metadata.quorum;
      const down = voters.filter(({ nodeId }) => metadata.reachability.isDown(nodeId));
      return leader === undefined && 2 * down.length >= voters.length;
    },
    connect: (caller) => {
      const access = gateway.connect(caller);
      return { ...access, transport: failFastTransport(access.transport, metadata) };
    },
  });
  listeners.serveSockets('CONSOLE', (socket, connection) => server.accept(socket, connection));
  closing.addEventListener('abort', () => void server.close());
  const scheme = isTls(listenerProtocol(config, listener.name)) ? 'https' : 'http';
  log.info(`the console is at ${scheme}://${hostAndPort(listener.host, listener.port)}/`);
}

/** The console plays the part of a SASL client, so the limits and delays of all other logins apply. */
function loginWith(sasl: SaslMechanisms): ConsoleAuthentication {
  return {
    methods: [...new Set(sasl.enabled.map((name) => (name === 'OAUTHBEARER' ? 'token' : 'password')))],
    async login(credentials, host) {
      const [mechanism, message] =
        credentials.method === 'token'
          ? ['OAUTHBEARER', `n,,\x01auth=Bearer ${credentials.token}\x01\x01`]
          : ['PLAIN', `\0${credentials.user}\0${credentials.password}`];
      const exchange = sasl.start(mechanism, host);
      const { login } = await exchange.next(Buffer.from(message));
      // OAUTHBEARER fails the exchange for an invalid token only after the client has acknowledged the
      // rejection with the byte 1 (RFC 7628). In that case, this second step throws the error.
      return login ?? (await exchange.next(Buffer.from('\x01'))).login!;
    },
  };
}
