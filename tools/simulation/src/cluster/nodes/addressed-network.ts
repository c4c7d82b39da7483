// Routes a node's messages by the addresses that it knows, so that two machines can have the same node ID.
// The simulated network connects machines. The first machine of a node has the node's ID as its number.

import type { Network, NodeId, PeerEndpoint } from '@tidemark/core';
import type { PeerDirectory } from '@tidemark/quorum';

/** The difference between the numbers of a machine and its successor. */
export const MACHINE_STEP = 100;
const BASE_PORT = 9_000;

export const machineEndpoint = (machine: NodeId): PeerEndpoint => ({
  host: `node-${machine}`,
  port: BASE_PORT + machine,
});
export const nodeOnMachine = (machine: NodeId): NodeId => (machine % MACHINE_STEP) as NodeId;
const machineAt = ({ port }: PeerEndpoint): NodeId => (port - BASE_PORT) as NodeId;

export function addressedNetwork(network: Network, peers: PeerDirectory): Network {
  const withMachine = (node: NodeId, use: (machine: NodeId) => boolean): boolean => {
    const endpoint = peers.addressOf(node);
    return endpoint !== undefined && use(machineAt(endpoint));
  };
  return {
    self: nodeOnMachine(network.self),
    send: (to, payload) => withMachine(to, (machine) => network.send(machine, payload)),
    sendBulk: (to, parts, lane) => withMachine(to, (machine) => network.sendBulk(machine, parts, lane)),
    sendAt: (_, endpoint, payload) => network.send(machineAt(endpoint), payload),
    onMessage: (receiver) =>
      network.onMessage(({ from, payload }) => receiver({ from: nodeOnMachine(from), payload })),
    onArriving: (listener) =>
      network.onArriving?.((from, firstByte) => listener(nodeOnMachine(from), firstByte)),
    onRefused: (listener) =>
      network.onRefused?.((refusing) => {
        const node = nodeOnMachine(refusing);
        if (withMachine(node, (machine) => machine === refusing)) listener(node);
      }),
    close: () => network.close(),
  };
}
