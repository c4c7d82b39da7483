// Gauges for the memory accounts of clients: the total, and the shares within it.

import type { NodeContext } from '@tidemark/api';
import type { MemoryLimit } from '@tidemark/async';
import type { AddGauge } from './gauge.ts';

export function addClientMemoryGauges(
  add: AddGauge,
  { memory, memoryShares }: Pick<NodeContext, 'memory' | 'memoryShares'>,
): void {
  const limits = [
    ['clients', memory.total.heap],
    ['clients', memory.total.buffers],
    ['requests', memory.requests.heap],
    ['handlers', memory.handlers.heap],
    ['write', memoryShares.data.write.heap],
    ...Object.entries(memoryShares.data).map(([use, { buffers }]) => [use, buffers] as const),
  ] as const;
  const addForShares = (name: string, help: string, read: (limit: MemoryLimit) => number): void =>
    add(name, help, ['share', 'kind'], () =>
      limits.map(([share, limit]) => ({ labels: { share, kind: limit.kind }, value: read(limit) })),
    );
  const addForKinds = (name: string, help: string, counts: Readonly<Record<string, number>>): void =>
    add(name, help, ['kind'], () =>
      Object.entries(counts).map(([kind, value]) => ({ labels: { kind }, value })),
    );

  addForShares(
    'tidemark_client_memory_bytes',
    'Memory that is charged to the connections, calls and streams of clients. The share "clients" is the total.',
    ({ usedBytes }) => usedBytes,
  );
  addForShares(
    'tidemark_client_memory_limit_bytes',
    'Values of client.heap.max.bytes and client.buffer.max.bytes, and the limits of their shares.',
    ({ maxBytes }) => maxBytes,
  );
  add('tidemark_client_memory_waiters', 'Number of calls and streams that wait for memory.', [], () => [
    { labels: {}, value: memory.waiterCount },
  ]);
  addForKinds(
    'tidemark_client_memory_rejections',
    'Number of connections, calls and streams that were refused for lack of memory since the start.',
    memory.refusedCounts,
  );
  addForKinds(
    'tidemark_client_memory_evictions',
    'Number of connections, calls and streams that were ended since the start to make room for others.',
    memory.endedCounts,
  );
}
