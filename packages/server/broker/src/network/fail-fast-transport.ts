// Fails calls to a broker at once if this node knows that it is down. A page of the console queries all
// brokers, and would otherwise wait for the timeout of a dead one each time.

import type { Transport } from '@tidemark/client/internal';
import { hostAndPort } from '@tidemark/config';
import { TidemarkError, type NodeId } from '@tidemark/core';
import type { MetadataNode } from '@tidemark/quorum';

export function failFastTransport(
  transport: Transport,
  metadata: Pick<MetadataNode, 'image' | 'reachability'>,
): Transport {
  const findDownBroker = (address: string): number | undefined => {
    // A running broker may have taken over the address of a dead one.
    const brokers = metadata.image
      .brokers()
      .filter(({ endpoints }) => endpoints.some(({ host, port }) => hostAndPort(host, port) === address));
    return brokers.every(({ id }) => metadata.reachability.isDown(id as number as NodeId))
      ? brokers[0]?.id
      : undefined;
  };
  return (address) => {
    const connection = transport(address);
    return {
      address,
      isMonitored: connection.isMonitored === true,
      unary(method, request, options) {
        const id = findDownBroker(address);
        if (id === undefined) return connection.unary(method, request, options);
        return Promise.reject(new TidemarkError('NETWORK_EXCEPTION', `Broker ${id} does not respond.`));
      },
      stream: (method) => connection.stream(method),
      close: () => connection.close(),
    };
  };
}
