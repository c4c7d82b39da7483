// Finds the node IDs behind `controller.quorum.bootstrap.servers`, so that the node can continue as with
// `controller.quorum.voters`.
//
// Contract: the result contains this node only if all addresses have responded. A node forms a new quorum
// only if it is in the result, so it never forms a quorum from an incomplete list of voters.

import { Sleeper } from '@tidemark/async';
import { hostAndPort } from '@tidemark/config';
import type { Clock, NodeId, PeerEndpoint } from '@tidemark/core';
import type { VoterAddress } from '@tidemark/quorum';
import type { NodeLogger } from './node-ports.ts';
import { StartupError } from './startup-error.ts';

const RETRY_BACKOFF_MS = 250;

export interface VoterDiscovery {
  readonly self: VoterAddress;
  readonly servers: readonly PeerEndpoint[];
  /**
   * How many of the servers must respond. A new controller needs `all`, because it may have to form the
   * quorum. A controller with a metadata log already knows the voters and needs `none`. A node without the
   * controller role needs `one`.
   */
  readonly needs: 'all' | 'one' | 'none';
  /** Resolves with the ID of the node at an address, or with the reason why it is unknown. */
  readonly identify: (server: PeerEndpoint) => Promise<NodeId | string>;
  readonly clock: Clock;
  readonly log: NodeLogger;
}

/**
 * Stays pending until enough servers have responded. Throws `StartupError` if the addresses do not name one
 * node each.
 */
export async function discoverVoters(options: VoterDiscovery): Promise<readonly VoterAddress[]> {
  const { self, servers, needs, identify, log } = options;
  const sleeper = new Sleeper(options.clock);
  const found: VoterAddress[] = [];
  let missing = servers;
  let logged = '';
  for (;;) {
    const results = await Promise.all(missing.map(identify));
    const errors: Record<string, string> = {};
    missing = missing.filter((endpoint, at) => {
      const result = results[at]!;
      if (typeof result === 'string') errors[addressOf(endpoint)] = result;
      else found.push({ nodeId: result, endpoint });
      return typeof result === 'string';
    });
    checkServers(options, found);
    found.sort((a, b) => a.nodeId - b.nodeId);
    if (missing.length === 0) return found;
    if (needs === 'none' || (needs === 'one' && found.length > 0)) {
      return found.filter(({ nodeId }) => nodeId !== self.nodeId);
    }
    if (logged !== JSON.stringify(errors))
      log.info({ errors }, `waiting for ${needs} of the controllers in controller.quorum.bootstrap.servers`);
    logged = JSON.stringify(errors);
    await sleeper.sleep(RETRY_BACKOFF_MS);
  }
}

const addressOf = ({ host, port }: PeerEndpoint): string => hostAndPort(host, port);

/**
 * Throws `StartupError` unless each address names exactly one controller. A DNS name shared by several
 * controllers could lead each controller to itself, and each would then form its own cluster.
 */
function checkServers({ self, servers }: VoterDiscovery, found: readonly VoterAddress[]): void {
  const remedy = 'list every controller with an address of its own, or set controller.quorum.voters';
  for (const { nodeId, endpoint } of found) {
    const first = found.find((other) => other.nodeId === nodeId)!.endpoint;
    if (first !== endpoint) {
      const cause = `${addressOf(first)} and ${addressOf(endpoint)} in controller.quorum.bootstrap.servers are both node ${nodeId}`;
      throw new StartupError(cause, remedy);
    }
    if (servers.length === 1 && nodeId === self.nodeId && endpoint.host !== self.endpoint.host) {
      const cause = `${addressOf(endpoint)} in controller.quorum.bootstrap.servers leads to a node with this node's ID, but this node advertises ${addressOf(self.endpoint)}`;
      throw new StartupError(cause, remedy);
    }
  }
}
