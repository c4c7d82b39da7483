// Returns the security settings of each listener, and checks that they are consistent.

import type { BrokerConfig } from '../broker/broker-configs.ts';
import {
  brokerListeners,
  configuredListenerName,
  controllerListenerName,
  interBrokerListener,
  isKafkaConfig,
} from '../broker/broker-listeners.ts';
import type { Listener } from '../broker/listeners.ts';
import { hasOtherNodes } from '../broker/node-role.ts';
import type { ValueOf } from '../descriptor.ts';
import type { ConfigProblem } from '../problem.ts';
import type { listenerSpecs, ListenerKey } from './security-configs.ts';
import {
  isSecurityProtocol,
  isSasl,
  isTls,
  parseProtocolMap,
  type SecurityProtocol,
} from './security-protocol.ts';

const prefixed = (listener: string, key: ListenerKey): string =>
  `listener.name.${listener.toLowerCase()}.${key}`;

function nameInSettings(config: BrokerConfig, listener: string): string {
  return brokerListeners(config).find(({ name }) => name === listener)?.alias ?? listener;
}

/** Returns the setting of the listener if it is set, otherwise that of the node. */
export function listenerConfig<K extends ListenerKey>(
  config: BrokerConfig,
  listener: string,
  key: K,
): ValueOf<(typeof listenerSpecs)[K]> {
  const own = config.settingOf(prefixed(nameInSettings(config, listener), key));
  return (own?.value ?? config.get(key)) as ValueOf<(typeof listenerSpecs)[K]>;
}

/**
 * A listener that is named after a protocol has that protocol by default, as in Kafka. Others use PLAINTEXT.
 */
export function listenerProtocol(config: BrokerConfig, listener: string): SecurityProtocol {
  const name = nameInSettings(config, listener);
  return parseProtocolMap(config.get(MAP)).get(name) ?? (isSecurityProtocol(name) ? name : 'PLAINTEXT');
}

/** Whether every client of the listener needs a password, a token or a certificate. */
export function requiresAuthentication(config: BrokerConfig, listener: string): boolean {
  const protocol = listenerProtocol(config, listener);
  return (
    isSasl(protocol) ||
    (isTls(protocol) && listenerConfig(config, listener, 'ssl.client.auth') === 'required')
  );
}

export function checkSecuritySettings(config: BrokerConfig): readonly ConfigProblem[] {
  const listeners = brokerListeners(config);
  return [
    ...mapProblems(config, listeners),
    ...listeners.flatMap((each) => listenerProblems(config, each)),
    ...unmappedProblems(config, listeners),
    ...consoleProblems(config, listeners),
    ...interBrokerProblems(config),
    ...oauthbearerProblems(config),
  ];
}

function oauthbearerProblems(config: BrokerConfig): ConfigProblem[] {
  const isEnabled = config.get('sasl.enabled.mechanisms').includes('OAUTHBEARER');
  const hasKeys = config.get('sasl.oauthbearer.jwks.endpoint.url') !== '';
  if (isEnabled === hasKeys) return [];
  if (isEnabled) {
    const cause = 'contains OAUTHBEARER, but the broker has no keys to check tokens with';
    const remedy = 'Set sasl.oauthbearer.jwks.endpoint.url to the file:/// URL of a JSON Web Key Set.';
    return [config.problem('sasl.enabled.mechanisms', cause, remedy)];
  }
  const cause = 'is set, but OAUTHBEARER is not enabled';
  const remedy = 'Add OAUTHBEARER to sasl.enabled.mechanisms.';
  return [config.problem('sasl.oauthbearer.jwks.endpoint.url', cause, remedy)];
}

const MAP = 'listener.security.protocol.map';

function mapProblems(config: BrokerConfig, listeners: readonly Listener[]): ConfigProblem[] {
  const names = listeners.map(configuredListenerName);
  const mapped = [...parseProtocolMap(config.get(MAP)).keys()];
  // Kafka's nodes share one protocol map, so a Kafka configuration may map listeners that only other nodes
  // have. Using Tidemark's internal name for one of this node's listeners is still an error.
  const isOfOtherNode = (name: string): boolean =>
    isKafkaConfig(config) && mapped.includes(name) && !listeners.some((each) => each.name === name);
  const isKnown = (name: string): boolean => names.includes(name) || isOfOtherNode(name);
  const aliens = mapped.filter((name) => !isKnown(name));
  const keys = config.names().flatMap((name) => {
    const listener = /^listener\.name\.([^.]+)\./.exec(name)?.[1]?.toUpperCase();
    return listener === undefined || isKnown(listener) ? [] : [{ name, listener }];
  });
  return [
    ...aliens.map((name) =>
      config.problem(
        MAP,
        `${name} is not among listeners (${names.join(', ')})`,
        'Remove it, or add the listener.',
      ),
    ),
    ...keys.map(({ name, listener }) =>
      config.problemOf(
        name,
        `${listener} is not among listeners (${names.join(', ')})`,
        'Remove it, or add the listener.',
      ),
    ),
  ];
}

/**
 * Reports listeners that have a Kafka-style name but no entry in the protocol map. Such a name says nothing
 * about security, so the listener must not fall back to PLAINTEXT. As in Kafka, the controller listener may
 * fall back if no listener is secured.
 */
function unmappedProblems(config: BrokerConfig, listeners: readonly Listener[]): ConfigProblem[] {
  const map = parseProtocolMap(config.get(MAP));
  const isSecured = listeners.some(({ name }) => listenerProtocol(config, name) !== 'PLAINTEXT');
  return listeners.flatMap(({ alias, kind }) => {
    if (alias === undefined || map.has(alias) || isSecurityProtocol(alias)) return [];
    if (kind !== 'KAFKA' && !isSecured) return [];
    const remedy = `Add ${alias}:PLAINTEXT, or another protocol. Tidemark's own listeners are called CLIENT, KAFKA, PEER, HTTP and CONSOLE.`;
    return [config.problem(MAP, `has no security protocol for the listener ${alias}`, remedy)];
  });
}

/** The console can do what clients can, so a default must not make it less secure than their listeners. */
function consoleProblems(config: BrokerConfig, listeners: readonly Listener[]): ConfigProblem[] {
  if (!listeners.some(({ kind }) => kind === 'CONSOLE')) return [];
  const clients = listeners.filter(({ kind }) => kind === 'CLIENT' || kind === 'KAFKA');
  const secured = clients.find(({ name }) => listenerProtocol(config, name) !== 'PLAINTEXT');
  const protocol = parseProtocolMap(config.get(MAP)).get('CONSOLE');
  if (secured !== undefined && protocol === undefined) {
    const cause = `has no security protocol for CONSOLE, but ${configuredListenerName(secured)} uses ${listenerProtocol(config, secured.name)}`;
    const remedy =
      'Add CONSOLE:SASL_SSL for a login over TLS, or another protocol (docs/operations/console.md).';
    return [config.problem(MAP, cause, remedy)];
  }
  const guarded = clients.find(({ name }) => requiresAuthentication(config, name));
  const key = prefixed('CONSOLE', 'ssl.client.auth');
  const isOpenByDefault =
    protocol === 'SSL' && !requiresAuthentication(config, 'CONSOLE') && config.settingOf(key) === undefined;
  if (guarded === undefined || !isOpenByDefault) return [];
  const cause = `CONSOLE:SSL has no login, but ${configuredListenerName(guarded)} requires authentication`;
  const remedy = `Use CONSOLE:SASL_SSL, or set ${key} to required (certificates) or none (anonymous users).`;
  return [config.problem(MAP, cause, remedy)];
}

/**
 * Brokers replicate on PEER, which must not be less secure than the listener that Kafka would use for that.
 */
function interBrokerProblems(config: BrokerConfig): ConfigProblem[] {
  const isNamed = config.get('inter.broker.listener.name') !== '';
  const isBroker = config.get('process.roles').includes('broker');
  if (!isBroker || !hasOtherNodes(config) || isTls(listenerProtocol(config, 'PEER'))) return [];
  const protocol = isNamed
    ? listenerProtocol(config, interBrokerListener(config)?.name ?? '')
    : config.get('security.inter.broker.protocol');
  if (protocol === 'PLAINTEXT') return [];
  const peer = controllerListenerName(config) || 'PEER';
  return [
    config.problem(
      isNamed ? 'inter.broker.listener.name' : 'security.inter.broker.protocol',
      `asks for ${protocol} between brokers, but brokers replicate on ${peer}, which does not use TLS`,
      `Set ${peer}:SSL in ${MAP} (docs/operations/security.md).`,
    ),
  ];
}

function listenerProblems(config: BrokerConfig, listener: Listener): ConfigProblem[] {
  const { kind } = listener;
  const name = configuredListenerName(listener);
  const protocol = listenerProtocol(config, listener.name);
  const setting = <K extends ListenerKey>(of: K) => listenerConfig(config, listener.name, of);
  const key = (of: ListenerKey): string => prefixed(name, of);
  if (kind === 'HTTP') {
    if (protocol === 'PLAINTEXT') return [];
    return [
      config.problem(
        MAP,
        'HTTP does not support TLS',
        'Bind HTTP to an address that only operators can reach.',
      ),
    ];
  }
  if (kind === 'PEER' && isSasl(protocol)) {
    const remedy = `Use SSL for ${name}, and list the nodes in node.principals.`;
    return [
      config.problem(MAP, `${name} does not support SASL: nodes authenticate with certificates`, remedy),
    ];
  }
  if (!isTls(protocol)) return [];
  const problems: ConfigProblem[] = [];
  const auth = setting('ssl.client.auth');
  if (setting('ssl.keystore.location') === '') {
    const remedy = `Set ssl.keystore.location or ${key('ssl.keystore.location')} to a file with its certificate.`;
    problems.push(config.problem(MAP, `${name} uses TLS but has no certificate`, remedy));
  }
  if (auth !== 'none' && setting('ssl.truststore.location') === '') {
    const remedy = `Set ssl.truststore.location or ${key('ssl.truststore.location')} to a file with the certificate authorities.`;
    problems.push(
      config.problem(
        'ssl.client.auth',
        `${name} requests client certificates but trusts no certificate authority`,
        remedy,
      ),
    );
  }
  if (kind === 'PEER' && auth !== 'required') {
    const remedy = `Set ${key('ssl.client.auth')}=required.`;
    problems.push(
      config.problem(
        'ssl.client.auth',
        `${name} does not require certificates, so any client could impersonate a node`,
        remedy,
      ),
    );
  }
  if (kind === 'PEER' && config.get('node.principals') === '') {
    const remedy = 'List the nodes, for example User:CN=node-*.';
    const cause = 'is empty, so any client with a trusted certificate could impersonate a node';
    problems.push(config.problem('node.principals', cause, remedy));
  }
  return problems;
}
