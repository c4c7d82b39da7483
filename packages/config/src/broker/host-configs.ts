// Settings for a host with several brokers, and the node IDs and directories that follow from them.

import { int, string } from '../descriptor.ts';
import type { ConfigProblem } from '../problem.ts';
import type { BrokerConfig } from './broker-configs.ts';

export const MAX_HOST_BROKERS = 256;

export const hostSpecs = {
  'host.id': string('', {
    own: true,
    derivedDefault: 'empty, or `host-<node.id>` if host.brokers is not 1',
    doc: 'The name of the machine, if it runs several brokers. Brokers with the same value never hold two replicas of a partition, count as one witness of a failure, and are checked together by `tidemark cluster can-restart`. If empty, the broker counts as a host of its own. Needs metadata.version 2.',
  }),
  'host.brokers': int(1, {
    max: MAX_HOST_BROKERS,
    own: true,
    doc: 'The number of broker processes that `tidemark server` runs with this configuration. 0: one for each core that has 1 GiB of memory, but not fewer than have data in log.dirs. Only the first one can be a controller.',
  }),
  'host.node.id.step': int(1000, {
    min: 1,
    max: 1_000_000,
    own: true,
    doc: 'With host.brokers, the distance between the node IDs of a host. It must be above every node.id that is configured in the cluster. Do not change it once the host has data.',
  }),
  'host.port.step': int(10, {
    min: 1,
    max: 65_535,
    own: true,
    doc: 'With host.brokers, the distance between the ports of one broker and those of the next, in listeners and advertised.listeners.',
  }),
};

export const defaultHostId = (config: BrokerConfig): string =>
  config.get('host.brokers') === 1 ? '' : `host-${config.get('node.id')}`;

/** The node ID of a host's broker. `index` counts from 0. */
export const hostNodeId = (config: BrokerConfig, index: number): number =>
  config.get('node.id') + index * config.get('host.node.id.step');

/** The directory of a further broker, inside that of the first. Its name cannot be that of a partition. */
export const hostDirectoryName = (nodeId: number): string => `node.${nodeId}`;

/** The node IDs of the further brokers that have a directory, given the names in `log.dirs`. */
export const nodeIdsWithDirectory = (names: readonly string[]): readonly number[] =>
  names.flatMap((name) => (/^node\.\d+$/.test(name) ? [Number(name.slice('node.'.length))] : []));

export function hostRule(config: BrokerConfig): readonly ConfigProblem[] {
  if (config.get('host.brokers') === 1) return [];
  if (!config.get('process.roles').includes('broker')) {
    return [
      config.problem('host.brokers', 'needs the broker role', 'Remove it, or add broker to process.roles.'),
    ];
  }
  if (config.get('host.id') === '') {
    const cause = 'is empty, so the brokers of this host could hold all replicas of a partition';
    return [config.problem('host.id', cause, 'Remove it, or set the name of this machine.')];
  }
  return [];
}
