// Metrics for the message queues to other nodes. There is one label value for each node that this node has
// sent messages to.

import type { PeerQueueStats, TcpNetwork } from '@tidemark/net';
import type { PrometheusWriter } from './prometheus-writer.ts';

export function writePeerMetrics(page: PrometheusWriter, network: Pick<TcpNetwork, 'queues'>): void {
  const queues = network.queues();
  const rows = (name: string, value: (of: PeerQueueStats) => number): readonly string[] =>
    queues.map((each) => `${name}{peer="${each.peer}",lane="${each.lane}"} ${value(each)}`);
  const queued = 'tidemark_peer_queued_bytes';
  page.family(
    queued,
    'gauge',
    'Size of messages that wait to be sent to a node. Lane control has Raft and heartbeats, bulk has records, and calls and large-calls have requests.',
    rows(queued, ({ queuedBytes }) => queuedBytes),
  );
  const dropped = 'tidemark_peer_messages_dropped_total';
  page.family(
    dropped,
    'counter',
    'Number of messages to a node that were dropped because the connection had just failed or the queue was full.',
    rows(dropped, (each) => each.dropped),
  );
}
