// Derives the settings of each broker of a host from the one configuration. Pure. The first broker keeps the
// configured node ID, ports and directory, so that a single node can grow into a host.
import { join } from 'node:path';
import {
  advertisedListeners,
  brokerAdvertisedListeners,
  brokerListeners,
  configuredListenerName,
  hostAndPort,
  hostDirectoryName,
  hostNodeId,
  MAX_HOST_BROKERS,
  nodeIdsWithDirectory,
  nodeRole,
  type BrokerConfig,
  type Listener,
} from '@tidemark/config';
import { CommandFailure } from '../exit.ts';

export interface MachineInfo {
  readonly cores: number;
  readonly memoryBytes: number;
  readonly hostName: string;
  /** Names of the files and folders in the data directory (`log.dirs`). */
  readonly entries: readonly string[];
}

export interface HostBroker {
  readonly nodeId: number;
  /** True if the broker is not the first of this host and has no directory yet. */
  readonly isNew: boolean;
  /** Settings of this broker that override the configuration. */
  readonly settings: Readonly<Record<string, string>>;
}

const MIN_BROKER_BYTES = 1024 ** 3;
/** The settings of internal topics whose defaults are lower for a node that is alone. */
const INTERNAL_TOPIC_SETTING = /\.(replication\.factor|min\.isr)$/;

/**
 * Returns the number of brokers to run on this host. If `host.brokers` is 0, that is one per core, limited by
 * the memory, but enough to include every broker that already has a directory.
 */
export function brokerCount(config: BrokerConfig, { cores, memoryBytes, entries }: MachineInfo): number {
  if (config.get('host.brokers') > 0) return config.get('host.brokers');
  const ids = nodeIdsWithDirectory(entries);
  const indexes = Array.from({ length: MAX_HOST_BROKERS }, (_, index) => index);
  const withData = indexes.findLastIndex((index) => ids.includes(hostNodeId(config, index))) + 1;
  return Math.max(1, withData, Math.min(cores, Math.floor(memoryBytes / MIN_BROKER_BYTES), MAX_HOST_BROKERS));
}

/**
 * `httpPort` is the port to which the host's HTTP listener is bound, if it has one. Throws if IDs or ports
 * would collide.
 */
export function hostBrokers(config: BrokerConfig, machine: MachineInfo, httpPort = 0): readonly HostBroker[] {
  const count = brokerCount(config, machine);
  checkNodeId(config);
  checkPorts(config, count);
  const advertised = advertisedListeners(
    brokerListeners(config),
    brokerAdvertisedListeners(config),
    machine.hostName,
    new Map([['HTTP', httpPort]]),
  );
  const directory = config.get('log.dirs')[0]!;
  return Array.from({ length: count }, (_, index): HostBroker => {
    const nodeId = hostNodeId(config, index);
    const shifted = (listener: Listener): Listener => ({
      ...listener,
      port: portOf(config, listener, index),
    });
    // Each broker's HTTP listener binds to a free loopback port, because only the supervising process reads
    // it. The broker advertises the host's shared HTTP listener instead.
    const own = brokerListeners(config).map((each) =>
      each.kind === 'HTTP' ? { ...each, host: '127.0.0.1', port: 0 } : shifted(each),
    );
    const settings = {
      'node.id': `${nodeId}`,
      ...(config.isSet('broker.id') ? { 'broker.id': `${nodeId}` } : {}),
      'host.id': config.get('host.id'),
      'host.brokers': `${count}`,
      listeners: textOf(own),
      'advertised.listeners': textOf(advertised.map((each) => (each.kind === 'HTTP' ? each : shifted(each)))),
      'log.dirs': index === 0 ? directory : join(directory, hostDirectoryName(nodeId)),
      ...(index === 0 ? {} : { 'process.roles': 'broker', ...quorumSettings(config, advertised) }),
    };
    return { nodeId, isNew: index > 0 && !machine.entries.includes(hostDirectoryName(nodeId)), settings };
  });
}

/**
 * Returns extra settings for the additional brokers if the first broker is a standalone controller. The
 * configuration then lists no voters, so they need its address, and its settings for internal topics.
 */
function quorumSettings(config: BrokerConfig, advertised: readonly Listener[]): Record<string, string> {
  if (nodeRole(config).membership !== 'alone') return {};
  const peer = advertised.find(({ kind }) => kind === 'PEER');
  if (peer === undefined || peer.port === 0) {
    throw new CommandFailure(
      'the brokers of this host need a PEER listener with a fixed port to reach the controller',
      {
        hint: 'add PEER://127.0.0.1:9291 to listeners',
      },
    );
  }
  const derived = config
    .entries()
    .filter(({ name }) => INTERNAL_TOPIC_SETTING.test(name) && name !== 'default.replication.factor');
  return {
    ...Object.fromEntries(derived.map(({ name, value }) => [name, value])),
    'controller.quorum.voters': `${config.get('node.id')}@${hostAndPort(peer.host, peer.port)}`,
  };
}

const portOf = (config: BrokerConfig, { port }: Listener, index: number): number =>
  port === 0 ? 0 : port + index * config.get('host.port.step');

const textOf = (listeners: readonly Listener[]): string =>
  listeners.map((each) => `${configuredListenerName(each)}://${hostAndPort(each.host, each.port)}`).join(',');

function checkNodeId(config: BrokerConfig): void {
  const step = config.get('host.node.id.step');
  const highest = Math.max(config.get('node.id'), ...nodeRole(config).voters.map(({ nodeId }) => nodeId));
  if (highest < step) return;
  throw new CommandFailure(
    `node ID ${highest} is not below host.node.id.step (${step}), so two hosts could use the same ID`,
    {
      hint: 'raise host.node.id.step on all hosts',
    },
  );
}

function checkPorts(config: BrokerConfig, count: number): void {
  const users = new Map<number, number>();
  for (let index = 0; index < count; index++) {
    for (const listener of brokerListeners(config)) {
      const port = portOf(config, listener, index);
      if (port === 0 || (listener.kind === 'HTTP' && index > 0)) continue;
      if (port > 65_535 || (users.get(port) ?? index) !== index) {
        const problem = port > 65_535 ? 'is above 65535' : 'another broker of this host uses';
        throw new CommandFailure(
          `${configuredListenerName(listener)} of node ${hostNodeId(config, index)} would get port ${port}, which ${problem}`,
          { hint: 'change host.port.step or the ports in listeners' },
        );
      }
      users.set(port, index);
    }
  }
}
