// The IDs and directories of the brokers that share a host, and the rules for their settings.

import type { ConfigProblem } from '../problem.ts';
import type { BrokerConfig } from './broker-configs.ts';

export const defaultHostId = (config: BrokerConfig): string =>
  config.get('host.brokers') === 1 ? '' : `host-${config.get('node.id')}`;

/** The node ID of a host's broker. `index` counts from 0. */
export const hostNodeId = (config: BrokerConfig, index: number): number =>
  config.get('node.id') + index * config.get('host.node.id.step');

/**
 * Names the directory of an additional broker on a host, which lies inside the first broker's directory. The
 * name cannot collide with a partition's directory.
 */
export const hostDirectoryName = (nodeId: number): string => `node.${nodeId}`;

/** The node IDs of the further brokers that have a directory, given the names in `log.dirs`. */
export const nodeIdsWithDirectory = (names: readonly string[]): readonly number[] =>
  names.flatMap((name) => (/^node\.\d+$/.test(name) ? [Number(name.slice('node.'.length))] : []));

export function checkHostSettings(config: BrokerConfig): readonly ConfigProblem[] {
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
