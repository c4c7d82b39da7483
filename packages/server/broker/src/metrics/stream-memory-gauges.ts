// Gauges for the parts of `record.streams.max.bytes`.

import type { StreamMemory } from '@tidemark/api';
import type { AddGauge } from './gauge.ts';

const GAUGES = [
  ['tidemark_stream_memory_bytes', 'usedBytes', 'Memory in use by public gRPC streams and their data.'],
  ['tidemark_stream_memory_limit_bytes', 'maxBytes', 'Size of each part of record.streams.max.bytes.'],
  ['tidemark_stream_memory_waiters', 'waiterCount', 'Number of streams that wait for memory for data.'],
  [
    'tidemark_stream_memory_rejections',
    'rejections',
    'Number of calls and streams refused since the start because record.streams.max.bytes was reached.',
  ],
] as const;

export function addStreamMemoryGauges(add: AddGauge, memory: StreamMemory): void {
  for (const [name, field, help] of GAUGES) {
    add(name, help, ['part'], () =>
      memory.usage.map((usage) => ({ labels: { part: usage.part }, value: usage[field] })),
    );
  }
}
