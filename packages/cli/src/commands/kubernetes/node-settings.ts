// Derives the settings of one node from its release and its pod. Pure. The chart's Services use the same
// ports.
import { isIPv6 } from 'node:net';
import { brokerConfigs } from '@tidemark/config';
import { usageFailure } from '../../exit.ts';
import type { NodeTemplate, Settings } from './release.ts';

export interface Pod {
  readonly nodeId: number;
  readonly podIp: string;
  readonly hostIp: string;
  /** The value for `broker.rack`, or an empty string if it is unknown. */
  readonly rack: string;
  /** The subject of the certificate that all nodes share. Only used with TLS. */
  readonly subject: string;
}

interface PodListener {
  readonly name: string;
  readonly port: number;
  readonly protocol: string;
  /** The advertised `host:port`. Default: the address of the pod's Service. */
  readonly advertised?: string;
}

const PEER_PORT = 9291;

const isBroker = (node: NodeTemplate, id: number): boolean =>
  !node.hasSeparateControllers || !node.voters.includes(id);

/** The Service of a pod keeps its address when the pod is replaced, so cached DNS responses stay valid. */
const serviceHost = (node: NodeTemplate, id: number): string =>
  `${node.name}${isBroker(node, id) ? '' : '-controller'}-${id}.${node.domain}`;

/** Returns a properties file. Throws if `config` has a setting that the chart controls. */
export function nodeProperties(node: NodeTemplate, pod: Pod): string {
  const { 'super.users': superUsers = '', ...config } = node.config;
  const managed: Settings = {
    ...identitySettings(node, pod),
    ...listenerSettings(node, pod),
    ...securitySettings(node, pod, String(superUsers)),
  };
  const conflict = Object.keys(config).find((name) => name in managed);
  if (conflict !== undefined) {
    throw usageFailure(
      `config has ${conflict}, which the chart derives from other values`,
      'remove it from config',
    );
  }
  // Sets all replication factors explicitly, because their defaults depend on how many brokers have started
  // when a topic is created.
  const factors = Object.keys(brokerConfigs.specs)
    .filter((name) => name.endsWith('.replication.factor'))
    .map((name) => [name, node.replicationFactor] as const);
  // Controllers lack most listeners, and a node rejects settings for a listener that it does not have.
  const applies = (name: string): boolean =>
    isBroker(node, pod.nodeId) || !/^listener\.name\.(?!peer\.)/.test(name);
  const settings: Settings = {
    ...Object.fromEntries(factors),
    'broker.rack': pod.rack,
    ...config,
    ...managed,
  };
  return Object.entries(settings)
    .filter(([name]) => name in managed || applies(name))
    .map(([name, value]) => `${name}=${String(value).replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n`)
    .join('');
}

function identitySettings(node: NodeTemplate, { nodeId }: Pod): Settings {
  const roles = [isBroker(node, nodeId) && 'broker', node.voters.includes(nodeId) && 'controller'];
  return {
    'node.id': nodeId,
    'cluster.id': node.clusterId,
    'process.roles': roles.filter(Boolean).join(),
    'controller.quorum.voters': node.voters.map((id) => `${id}@${serviceHost(node, id)}:${PEER_PORT}`).join(),
    // The data is in a subdirectory, because the volume's top directory belongs to the user root and contains
    // lost+found.
    'log.dirs': '/var/lib/tidemark/data',
    'host.brokers': 1,
  };
}

function listenerSettings(node: NodeTemplate, pod: Pod): Settings {
  const listeners = listenersOf(node, pod);
  const anyAddress = isIPv6(pod.podIp) ? '[::]' : '0.0.0.0';
  const host = serviceHost(node, pod.nodeId);
  return {
    listeners: listeners.map(({ name, port }) => `${name}://${anyAddress}:${port}`).join(),
    'advertised.listeners': listeners
      .map(({ name, port, advertised = `${host}:${port}` }) => `${name}://${advertised}`)
      .join(),
    'listener.security.protocol.map': listeners.map(({ name, protocol }) => `${name}:${protocol}`).join(),
  };
}

function listenersOf(node: NodeTemplate, { nodeId, hostIp }: Pod): readonly PodListener[] {
  const transport = node.tlsDirectory === undefined ? 'PLAINTEXT' : 'SSL';
  const protocol = node.hasAuthentication ? `SASL_${transport}` : transport;
  const listeners: PodListener[] = [
    { name: 'CLIENT', port: 9290, protocol },
    { name: 'PEER', port: PEER_PORT, protocol: transport },
    { name: 'HTTP', port: 9292, protocol: 'PLAINTEXT' },
  ];
  if (transport === 'SSL') listeners.push({ name: 'CLIENT_ADMIN', port: 9294, protocol: transport });
  if (!isBroker(node, nodeId)) return listeners;
  listeners.push({ name: 'KAFKA', port: 9092, protocol });
  if (node.hasConsole) listeners.push({ name: 'CONSOLE', port: 9293, protocol });
  if (node.external === undefined) return listeners;
  const { host: pattern, kafkaPort, clientPort, portStep } = node.external;
  const host = pattern.replaceAll('{id}', `${nodeId}`).replaceAll('{hostIP}', hostIp);
  const address = (port: number): string =>
    `${isIPv6(host) ? `[${host}]` : host}:${port + portStep * nodeId}`;
  return [
    ...listeners,
    { name: 'KAFKA_EXTERNAL', port: 9094, protocol, advertised: address(kafkaPort) },
    { name: 'CLIENT_EXTERNAL', port: 9295, protocol, advertised: address(clientPort) },
  ];
}

/**
 * Hooks and commands in a pod use CLIENT_ADMIN with the certificate of the nodes, so they need no password.
 */
function securitySettings(node: NodeTemplate, { subject }: Pod, superUsers: string): Settings {
  const { tlsDirectory, hasAuthentication } = node;
  if (tlsDirectory === undefined) return { 'super.users': superUsers };
  const principal = `User:${subject}`;
  return {
    'ssl.keystore.location': `${tlsDirectory}/tls.crt`,
    'ssl.keystore.key.location': `${tlsDirectory}/tls.key`,
    'ssl.truststore.location': `${tlsDirectory}/ca.crt`,
    'node.principals': principal,
    'super.users': `${principal};${superUsers}`,
    'listener.name.peer.ssl.client.auth': 'required',
    'listener.name.peer.ssl.principal.mapping.rules': 'DEFAULT',
    'listener.name.client_admin.ssl.client.auth': 'required',
    // This rule matches only the subject of the nodes' certificate, so all other certificates from the same
    // authority are rejected.
    'listener.name.client_admin.ssl.principal.mapping.rules': `RULE:(${subject.replace(/[$()*+./?[\\\]^{|}]/g, '\\$&')})/$1/`,
    ...(hasAuthentication && { 'authorizer.class.name': 'StandardAuthorizer' }),
  };
}

/** The names that nodes and hooks connect to. */
export const serviceHosts = (node: NodeTemplate, brokers: readonly number[]): readonly string[] =>
  [...new Set([...brokers, ...node.voters])].map((id) => serviceHost(node, id));
