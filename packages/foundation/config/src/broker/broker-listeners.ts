// The listeners of a node. A configuration written for Kafka has other names, which are mapped to Tidemark's:
// the controller listener is PEER, and a client listener such as PLAINTEXT is KAFKA_PLAINTEXT. Brokers
// register these names, so each one identifies its protocol.

import type { BrokerConfig } from './broker-configs.ts';
import {
  isListenerKind,
  listenerKind,
  parseListeners,
  type Listener,
  type ListenerAddress,
} from './listeners.ts';

const PEER_PORT = 9291;
const HTTP_PORT = 9292;

/** The listener that Kafka's controllers use. Empty if the configuration has Tidemark's names. */
export function controllerListenerName(config: BrokerConfig): string {
  const name = config.get('controller.listener.names')[0]?.toUpperCase() ?? '';
  return name === 'PEER' ? '' : name;
}

const isKafkaName = ({ name }: ListenerAddress): boolean => !isListenerKind(listenerKind(name));

/**
 * Whether the configuration was written for Kafka: it names a controller listener, or a listener has a name
 * of Kafka.
 */
export function isKafkaConfig(config: BrokerConfig): boolean {
  const given = config.isSet('listeners') ? config.get('listeners') : config.get('advertised.listeners');
  return controllerListenerName(config) !== '' || parseListeners(given).some(isKafkaName);
}

/**
 * The default of `listeners` for a Kafka configuration. Like Kafka's image, it binds the advertised ports.
 */
export function defaultKafkaListeners(config: BrokerConfig): readonly string[] {
  const advertised = parseListeners(config.get('advertised.listeners'));
  if (advertised.length === 0) return ['PLAINTEXT://:9092'];
  return advertised.map(({ name, port }) => `${name}://:${port}`);
}

/**
 * With a controller listener, CLIENT is an ordinary name for Kafka's clients, so gRPC listeners are called
 * GRPC.
 */
function nameFor(name: string, controller: string): string {
  if (name === (controller || 'CONTROLLER')) return 'PEER';
  const kind = listenerKind(name);
  if (kind === 'GRPC') return `CLIENT${name.slice(kind.length)}`;
  const isOwn =
    controller === '' ? isListenerKind(kind) : kind === 'KAFKA' || name === 'HTTP' || name === 'CONSOLE';
  return isOwn ? name : `KAFKA_${name}`;
}

function listenerAt(address: ListenerAddress, config: BrokerConfig): Listener {
  const name = nameFor(address.name, controllerListenerName(config));
  const listener = { ...address, name, kind: listenerKind(name) as Listener['kind'] };
  return name === address.name ? listener : { ...listener, alias: address.name };
}

/** The name of a listener in the settings and in messages about them. */
export const configuredListenerName = ({ name, alias = name }: Listener): string => alias;

/** The listeners in `listeners`. */
export function configuredListeners(config: BrokerConfig): readonly Listener[] {
  return parseListeners(config.get('listeners')).map((address) =>
    listenerAt({ ...address, host: address.host || '0.0.0.0' }, config),
  );
}

/** The listener on which Kafka's brokers would replicate. Undefined if there is none of that name. */
export function interBrokerListener(config: BrokerConfig): Listener | undefined {
  const name = config.get('inter.broker.listener.name').toUpperCase();
  const listeners = configuredListeners(config);
  const named = listeners.find(
    (each) => configuredListenerName(each) === (name || config.get('security.inter.broker.protocol')),
  );
  return name === '' ? (named ?? listeners.find(({ kind }) => kind === 'KAFKA')) : named;
}

/**
 * All listeners of the node. A Kafka configuration lacks two: a broker without the controller role needs one
 * for other nodes, and the health check of the image needs HTTP, which is bound to loopback. No client
 * listener is added, because it could bypass the security of the others.
 */
export function brokerListeners(config: BrokerConfig): readonly Listener[] {
  const listeners = [...configuredListeners(config)];
  if (!isKafkaConfig(config)) return listeners;
  const lacks = (wanted: Listener['kind']): boolean => !listeners.some(({ kind }) => kind === wanted);
  if (lacks('PEER') && !config.get('process.roles').includes('controller')) {
    const host = interBrokerListener(config)?.host ?? '0.0.0.0';
    const name = controllerListenerName(config) || 'PEER';
    listeners.push({ ...listenerAt({ name, host, port: PEER_PORT }, config), isImplicit: true });
  }
  if (lacks('HTTP')) {
    listeners.push({ name: 'HTTP', kind: 'HTTP', host: '127.0.0.1', port: HTTP_PORT, isImplicit: true });
  }
  return listeners;
}

/**
 * The listeners in `advertised.listeners`. An implicit PEER listener has the host of the inter-broker
 * listener. `advertisedListeners` adds the defaults for missing ones.
 */
export function brokerAdvertisedListeners(config: BrokerConfig): readonly Listener[] {
  const advertised = parseListeners(config.get('advertised.listeners')).map((each) =>
    listenerAt(each, config),
  );
  const peer = brokerListeners(config).find(({ kind, isImplicit }) => kind === 'PEER' && isImplicit === true);
  const interBroker = interBrokerListener(config)?.name;
  const host = advertised.find(({ name }) => name === interBroker)?.host;
  return peer === undefined || host === undefined ? advertised : [...advertised, { ...peer, host, port: 0 }];
}
