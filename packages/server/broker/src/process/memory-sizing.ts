// Checks at startup whether the configured buffer limits fit into the available memory, and logs a warning if
// not. Otherwise the kernel could kill a container under load without any message in the log.

import type { Logger } from 'pino';
import type { BrokerConfig } from '@tidemark/config';
import { MAX_IDLE_BUFFER_BYTES } from '@tidemark/core';
import { JOURNAL_BUFFER_BYTES, WRITE_BUFFER_BYTES } from '@tidemark/log';
import { bufferSizes, nodeSettings } from '@tidemark/node';
import { defaultPeerRequestLimits } from '@tidemark/quorum';
import { HTTP_LISTENER_BYTES } from '../listeners/http-listener.ts';
import { peerMessageBytes } from '../network/peer-limits.ts';
import { heapLimitBytes } from './heap-limits.ts';
import { memoryShareBytes } from './memory-limit.ts';

const MIB = 1024 * 1024;
/** Memory for Node itself: code, threads, and freed buffers that have not been returned to the system yet. */
const PROCESS_BYTES = 96 * MIB;
/** Assumes a cluster of three brokers. Each additional broker needs two more fetch windows. */
const OTHER_BROKERS = 2;

/**
 * The maximum size of each part, in bytes, as explained in docs/reference/memory.md. Every new buffer with a
 * limit must be added here.
 */
export function memoryBreakdown(config: BrokerConfig, heapBytes: number): Readonly<Record<string, number>> {
  const { maxCallBytes, maxServedBytes } = defaultPeerRequestLimits;
  const sizes = bufferSizes(config, heapBytes);
  return {
    'the heap (--max-old-space-size)': heapBytes,
    'the tails of logs': sizes.tailBytes,
    'buffers kept for reuse': MAX_IDLE_BUFFER_BYTES,
    'the journal': JOURNAL_BUFFER_BYTES + WRITE_BUFFER_BYTES,
    'record.ids.max.bytes': config.get('record.ids.max.bytes'),
    'offset and time indexes': sizes.indexCacheBytes,
    'search indexes': sizes.searchIndexCacheBytes,
    'messages arriving from nodes': peerMessageBytes(config, config.get('socket.request.max.bytes')),
    'client.buffer.max.bytes': config.get('client.buffer.max.bytes'),
    // zlib's output and the buffer into which it is joined. Node decompresses one batch at a time.
    '2 x max.inflated.batch.bytes': 2 * config.get('max.inflated.batch.bytes'),
    'log.cleaner.dedupe.buffer.size': config.get('log.cleaner.dedupe.buffer.size'),
    // One window in each direction for each other broker.
    'replication windows': 2 * OTHER_BROKERS * sizes.windowBytes,
    ...(config.get('remote.log.storage.url') === ''
      ? {}
      : {
          'remote.log.cache.bytes': config.get('remote.log.cache.bytes'),
          'objects being uploaded': 3 * nodeSettings(config).tiering.objectBytes,
        }),
    'requests between nodes': maxCallBytes + maxServedBytes,
    'the HTTP listener': HTTP_LISTENER_BYTES,
    'the process': PROCESS_BYTES,
  };
}

/** The sum of all parts, in bytes. */
export function memoryNeededBytes(config: BrokerConfig, heapBytes: number): number {
  return Object.values(memoryBreakdown(config, heapBytes)).reduce((sum, bytes) => sum + bytes, 0);
}

export function warnIfMemoryLow(
  config: BrokerConfig,
  log: Logger,
  haveBytes = memoryShareBytes(config),
  heapBytes = heapLimitBytes(),
): void {
  const needBytes = memoryNeededBytes(config, heapBytes);
  if (needBytes <= haveBytes) return;
  const parts = Object.entries(memoryBreakdown(config, heapBytes));
  const inMib = Object.fromEntries(parts.map(([name, bytes]) => [name, Math.round(bytes / MIB)]));
  log.warn(
    { mib: inMib },
    `the memory limits of this node add up to ${Math.round(needBytes / MIB)} MiB, but only ${Math.round(haveBytes / MIB)} MiB are available: ` +
      'it may run out of memory under load; lower the limits or add memory (docs/operations/memory.md)',
  );
}
