// Checks that the names in `listeners`, `advertised.listeners` and Kafka's settings for listener roles fit
// together.

import type { ConfigProblem } from '../problem.ts';
import type { BrokerConfig } from './broker-configs.ts';
import {
  brokerAdvertisedListeners,
  configuredListeners,
  configuredListenerName,
  interBrokerListener,
} from './broker-listeners.ts';
import { hostAndPort, isLoopbackHost, isWildcardHost, type Listener } from './listeners.ts';
import { parseVoters } from './quorum-voters.ts';

export function checkListenerNames(config: BrokerConfig): readonly ConfigProblem[] {
  const listeners = configuredListeners(config);
  const controllers = config.get('controller.listener.names').map((name) => name.toUpperCase());
  const problems = listeners.flatMap((listener) => {
    const { name, kind } = listener;
    const first = listeners.find((other) => other.name === name)!;
    if (first !== listener) {
      const cause = `${configuredListenerName(first)} and ${configuredListenerName(listener)} are both the listener ${name}`;
      return [config.problem('listeners', cause, 'Remove or rename one of them.')];
    }
    if (controllers.indexOf(configuredListenerName(listener)) > 0) {
      const cause = `${configuredListenerName(listener)} is a second controller listener, but nodes use only one`;
      return [config.problem('listeners', cause, `Remove it and keep ${controllers[0]!}.`)];
    }
    if (name === kind || kind === 'CLIENT' || kind === 'KAFKA') return [];
    const remedy =
      'Only client listeners can have a suffix: a node has at most one each of PEER, HTTP and CONSOLE.';
    return [config.problem('listeners', `${kind} cannot have a suffix`, remedy)];
  });
  const isBroker = config.get('process.roles').includes('broker');
  if (
    isBroker &&
    config.get('inter.broker.listener.name') !== '' &&
    interBrokerListener(config) === undefined
  ) {
    const cause = `is not among listeners (${listeners.map(configuredListenerName).join(', ')})`;
    problems.push(config.problem('inter.broker.listener.name', cause, 'Use one of them, or remove it.'));
  }
  return problems;
}

/** Finds addresses that were copied from another node, or swapped between listeners. */
function otherOwner({ name, host, port }: Listener, config: BrokerConfig): string | undefined {
  const isSame = (other: Pick<Listener, 'host' | 'port'>): boolean =>
    port !== 0 && other.host === host && other.port === port;
  const voter = parseVoters(config.get('controller.quorum.voters')).find(isSame);
  if (voter !== undefined && voter.nodeId !== config.get('node.id'))
    return `node ${voter.nodeId} in controller.quorum.voters, but node.id is ${config.get('node.id')}`;
  // A container may publish a port on the loopback interface under a number that has another use inside.
  const bound = isLoopbackHost(host) ? undefined : configuredListeners(config).find(isSame);
  return bound === undefined || bound.name === name
    ? undefined
    : `the listener ${configuredListenerName(bound)}`;
}

export function checkAdvertisedListeners(config: BrokerConfig): readonly ConfigProblem[] {
  const names = configuredListeners(config).map(configuredListenerName);
  return brokerAdvertisedListeners(config).flatMap((listener) => {
    if (listener.isImplicit === true) return [];
    const name = configuredListenerName(listener);
    if (!names.includes(name)) {
      const cause = `${name} is not among listeners (${names.join(', ')})`;
      const remedy = `Add ${name} to listeners, or remove it from advertised.listeners.`;
      return [config.problem('advertised.listeners', cause, remedy)];
    }
    const owner = otherOwner(listener, config);
    if (owner !== undefined) {
      const cause = `${name} advertises ${hostAndPort(listener.host, listener.port)}, which is the address of ${owner}`;
      return [
        config.problem('advertised.listeners', cause, `Set the address of this node's ${name} listener.`),
      ];
    }
    // An empty host stands for the host name of the machine.
    if (listener.host === '' || !isWildcardHost(listener.host)) return [];
    const cause = `${name} advertises "${listener.host}", which clients cannot connect to`;
    const remedy = 'Set the host name or address at which clients can reach this node.';
    return [config.problem('advertised.listeners', cause, remedy)];
  });
}
