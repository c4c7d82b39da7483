// Determines the role of a node from `process.roles`, `controller.quorum.voters` and `node.id`, and checks
// that these settings and the listeners are consistent.

import type { ConfigProblem } from '../problem.ts';
import type { BrokerConfig } from './broker-configs.ts';
import { brokerAdvertisedListeners, brokerListeners, controllerListenerName } from './broker-listeners.ts';
import { isWildcardHost } from './listeners.ts';
import {
  parseBootstrapServers,
  parseVoters,
  type BootstrapServer,
  type ConfiguredVoter,
} from './quorum-voters.ts';

/** The configured role of a node in the metadata quorum. The metadata log can change it later. */
type QuorumMembership =
  /** The only voter, because no voters are configured, and no bootstrap server but this node. */
  | 'alone'
  /** One of the initial voters. */
  | 'voter'
  /** A controller that is not an initial voter. It is an observer until it is added to the voters. */
  | 'joining'
  /** A node without the controller role. It never votes. */
  | 'observer';

export interface NodeRole {
  readonly isBroker: boolean;
  readonly isController: boolean;
  readonly membership: QuorumMembership;
  /** The initial voters, sorted by ID. Empty if none are configured. */
  readonly voters: readonly ConfiguredVoter[];
  /**
   * The addresses of the initial voters if their IDs are not configured. Empty if there are `voters`, or if
   * this node is alone.
   */
  readonly bootstrapServers: readonly BootstrapServer[];
}

export function nodeRole(config: BrokerConfig): NodeRole {
  const roles = config.get('process.roles');
  const isController = roles.includes('controller');
  const voters = parseVoters(config.get('controller.quorum.voters'));
  const isBroker = roles.includes('broker');
  const servers =
    voters.length > 0 ? [] : parseBootstrapServers(config.get('controller.quorum.bootstrap.servers'));
  if (isController && voters.length === 0 && servers.every((server) => isOwnAddress(config, server))) {
    return { isBroker, isController, membership: 'alone', voters, bootstrapServers: [] };
  }
  const named =
    voters.some(({ nodeId }) => nodeId === config.get('node.id')) ||
    servers.some((server) => isOwnAddress(config, server));
  const membership = !isController ? 'observer' : named ? 'voter' : 'joining';
  return { isBroker, isController, membership, voters, bootstrapServers: servers };
}

const isLocalhost = (host: string): boolean => ['localhost', '127.0.0.1', '::1'].includes(host);

/**
 * Whether the configuration shows that this is the address of the node's PEER listener. Names are not
 * resolved.
 */
function isOwnAddress(config: BrokerConfig, { host, port }: BootstrapServer): boolean {
  return [...brokerListeners(config), ...brokerAdvertisedListeners(config)].some(
    (own) =>
      own.kind === 'PEER' &&
      own.port === port &&
      (own.host === host || (isLocalhost(host) && (isLocalhost(own.host) || isWildcardHost(own.host)))),
  );
}

/** Whether the configuration names a controller other than this node. */
export function hasOtherNodes(config: BrokerConfig): boolean {
  const { voters, bootstrapServers } = nodeRole(config);
  return bootstrapServers.length > 0 || voters.some(({ nodeId }) => nodeId !== config.get('node.id'));
}

export function checkNodeRole(config: BrokerConfig): readonly ConfigProblem[] {
  const roles = config.get('process.roles');
  if (roles.length === 0) {
    return [config.problem('process.roles', 'is empty', 'Set broker, controller or both.')];
  }
  if (roles.includes('controller')) return [];
  const voters = parseVoters(config.get('controller.quorum.voters'));
  if (voters.length === 0 && config.get('controller.quorum.bootstrap.servers').length === 0) {
    const cause = 'is empty, but a node without the controller role needs it to find the controllers';
    return [
      config.problem(
        'controller.quorum.voters',
        cause,
        'List the controllers: id@host:port[,id@host:port...].',
      ),
    ];
  }
  const id = config.get('node.id');
  if (!voters.some(({ nodeId }) => nodeId === id)) return [];
  const cause = `lists this node (${id}), which does not have the controller role`;
  const remedy = 'Add controller to process.roles, remove the node from the list, or change its node.id.';
  return [config.problem('controller.quorum.voters', cause, remedy)];
}

export function checkRoleListeners(config: BrokerConfig): readonly ConfigProblem[] {
  const kinds = brokerListeners(config).map(({ kind }) => kind);
  const problems: ConfigProblem[] = [];
  const isBroker = config.get('process.roles').includes('broker');
  if (isBroker && !kinds.includes('CLIENT') && !kinds.includes('KAFKA')) {
    const cause = 'clients cannot reach a broker without a CLIENT listener or a KAFKA listener';
    problems.push(config.problem('listeners', cause, 'Add CLIENT://0.0.0.0:9290.'));
  }
  if (!isBroker && kinds.includes('KAFKA')) {
    const cause = 'a node without the broker role cannot serve Kafka clients';
    problems.push(config.problem('listeners', cause, 'Remove KAFKA, or add broker to process.roles.'));
  }
  if (!isBroker && kinds.includes('CONSOLE')) {
    const cause = 'a node without the broker role cannot serve the console';
    problems.push(
      config.problem('listeners', cause, 'Move CONSOLE to a broker. It also shows the controllers.'),
    );
  }
  if (kinds.includes('PEER')) return problems;
  const cause = hasOtherNodes(config)
    ? 'the other controllers cannot reach a node without a PEER listener'
    : isBroker
      ? undefined
      : 'the brokers cannot reach a controller without a PEER listener';
  if (cause !== undefined) {
    problems.push(
      config.problem('listeners', cause, `Add ${controllerListenerName(config) || 'PEER'}://0.0.0.0:9291.`),
    );
  } else if (kinds.includes('CONSOLE')) {
    const remedy = `Add ${controllerListenerName(config) || 'PEER'}://127.0.0.1:9291.`;
    problems.push(
      config.problem('listeners', 'the console cannot reach its broker without a PEER listener', remedy),
    );
  }
  return problems;
}

export function checkSessionSettings(config: BrokerConfig): readonly ConfigProblem[] {
  const heartbeatMs = config.get('broker.heartbeat.interval.ms');
  if (config.get('broker.session.timeout.ms') > heartbeatMs) return [];
  const cause = `is not above broker.heartbeat.interval.ms (${heartbeatMs}), so every broker would be fenced between two heartbeats`;
  const remedy = 'Raise it to several heartbeat intervals, or lower broker.heartbeat.interval.ms.';
  return [config.problem('broker.session.timeout.ms', cause, remedy)];
}
