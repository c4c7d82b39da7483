// Finds security gaps in a configuration that enables only part of the security features. The node logs them
// at startup. If security is disabled completely, which is the default, nothing is reported.

import {
  brokerListeners,
  isSasl,
  isTls,
  listenerProtocol,
  requiresAuthentication,
  type BrokerConfig,
} from '@tidemark/config';

/** Returns messages for the log. */
export function securityWarnings(config: BrokerConfig): readonly string[] {
  const listeners = brokerListeners(config);
  const clients = listeners
    .filter(({ kind }) => kind === 'CLIENT' || kind === 'KAFKA')
    .map(({ name }) => name);
  const protocolOf = (name: string) => listenerProtocol(config, name);
  const withConsole = listeners.some(({ kind }) => kind === 'CONSOLE') ? [...clients, 'CONSOLE'] : clients;
  const requests =
    config.get('authorizer.class.name') !== '' ||
    withConsole.some((name) => protocolOf(name) !== 'PLAINTEXT');
  if (!requests) return [];
  const peer = listeners.find(({ kind }) => kind === 'PEER')?.name;
  const isOpenToTokens =
    config.get('sasl.enabled.mechanisms').includes('OAUTHBEARER') &&
    config.get('sasl.oauthbearer.expected.audience').length === 0;
  return [
    ...(isOpenToTokens
      ? [
          'OAUTHBEARER accepts tokens that were issued for other services. Set sasl.oauthbearer.expected.audience to the audience of this cluster',
        ]
      : []),
    ...(peer === undefined || isTls(protocolOf(peer))
      ? []
      : [
          `${peer} does not use TLS: any client that can reach it can impersonate a node, even if CLIENT requires authentication. Use SSL, or allow only nodes to reach it`,
        ]),
    ...clients
      .filter((name) => isSasl(protocolOf(name)) && !isTls(protocolOf(name)))
      .map(
        (name) =>
          `${name} uses SASL_PLAINTEXT: tokens are sent unencrypted, and anyone who intercepts one can impersonate the user`,
      ),
    ...(withConsole.includes('CONSOLE') ? consoleWarnings(config, clients) : []),
  ];
}

function consoleWarnings(config: BrokerConfig, clients: readonly string[]): readonly string[] {
  const protocol = listenerProtocol(config, 'CONSOLE');
  const guarded = clients.find((name) => requiresAuthentication(config, name));
  const warnings: string[] = [];
  if (guarded !== undefined && !requiresAuthentication(config, 'CONSOLE'))
    warnings.push(
      `CONSOLE has no login, although ${guarded} requires authentication: anyone who can reach it acts as User:ANONYMOUS. Use SASL_SSL`,
    );
  if (!isTls(protocol) && (isSasl(protocol) || clients.some((name) => isTls(listenerProtocol(config, name)))))
    warnings.push(
      'CONSOLE does not use TLS: passwords and records are sent unencrypted. Use SASL_SSL, or allow only a proxy with TLS to reach it',
    );
  return warnings;
}
