// Converts between the JSON of sequences and the messages on the wire. This file and symbols.ts have every
// rule that hides a difference between two responses: add one only for a value that also differs between two
// runs of the same broker, or between two installations.

import { errorTable } from '@tidemark/core';
import { describeBatches, encodeBatch, type Batch } from './batches.ts';
import { apis, mapMessage, type Json, type Step } from './sequence.ts';
import type { Symbols } from './symbols.ts';

/** What one run of a broker has, and another has not. */
export interface Installation {
  readonly startedMs: number;
  readonly ports: readonly number[];
  readonly logDir: string;
}

const ERROR_NAMES = new Map<unknown, string>([
  [0, 'NONE'],
  ...Object.entries(errorTable).map(([name, { code }]) => [code, name] as const),
]);

export const isErrorCode = (name: string): boolean => /[eE]rrorCode$/.test(name);

/** Texts for people. */
const PROSE = /^(errorMessage|acknowledgeErrorMessage|batchIndexErrorMessage|documentation)$/;

/**
 * Sizes of the disk, positions in the metadata log and ports of controllers, by API. It is only compared
 * whether they are positive.
 */
const AMOUNTS: Readonly<Record<string, readonly string[]>> = {
  ApiVersions: ['finalizedFeaturesEpoch'],
  DescribeLogDirs: ['totalBytes', 'usableBytes'],
  DescribeQuorum: ['highWatermark', 'logEndOffset', 'port'],
  // Kafka raises the epoch once more when the partitions have been initialized, at some time between two
  // heartbeats.
  ShareGroupHeartbeat: ['memberEpoch'],
  ShareGroupDescribe: ['memberEpoch', 'groupEpoch', 'assignmentEpoch'],
};

export function requestOf(
  { api, version, request }: Step,
  symbols: Symbols,
  { logDir }: Installation,
): unknown {
  return mapMessage(apis.get(api)!.request.field, version, request, (value, name, type) => {
    if (type === 'bytes') return Buffer.from(value as string, 'hex');
    if (type !== 'records') return value === '$logDir' ? logDir : symbols.resolve(name, value);
    return (value as readonly Batch[]).map((batch) =>
      encodeBatch(batch, symbols.resolve('producerId', batch.producerId ?? -1) as number),
    );
  });
}

export function normalized(
  { api, version }: Step,
  response: unknown,
  symbols: Symbols,
  { startedMs, ports, logDir }: Installation,
): Json {
  const scalar = (name: string, value: unknown, topic?: unknown): unknown => {
    const abstracted = symbols.abstract(name, value, topic);
    if (typeof value !== 'number') return value === logDir ? '$logDir' : abstracted;
    if (isErrorCode(name)) return ERROR_NAMES.get(value) ?? `ERROR_${value}`;
    if (name === 'port' && ports.includes(value)) return `$port${ports.indexOf(value) + 1}`;
    if (value > 0 && AMOUNTS[api]?.includes(name) === true) return '$positive';
    return /time/i.test(name) && startedMs <= value && value <= Date.now() + 1_000 ? '$now' : abstracted;
  };
  const field = apis.get(api)!.response.field;
  const converted = mapMessage(field, version, response, (value, name, type, parent) => {
    if (type === 'bytes') return Buffer.from(value as Uint8Array).toString('hex');
    if (type !== 'records') return scalar(name, value, parent['name'] ?? parent['topicName']);
    return describeBatches(value as Uint8Array).map((batch) =>
      Object.fromEntries(Object.entries(batch).map(([key, each]) => [key, scalar(key, each)])),
    );
  });
  return JSON.parse(
    JSON.stringify(converted, (name, value: unknown) => (PROSE.test(name) ? undefined : value)),
  ) as Json;
}
