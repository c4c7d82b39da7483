// The options of a queue that the cluster stores, and their form in requests and responses.
import { inspect } from 'node:util';
import {
  expectedValue,
  groupConfigs,
  isCompoundQueueOption,
  PAUSED_CONFIG,
  queueOptionNames,
  queueOptionSpec,
  queueOptionTable,
  type ConfigSpec,
  type QueueOptionName,
} from '@tidemark/config';
import { MAX_INT32, TidemarkError } from '@tidemark/core';
import type { DescribedQueueOutput, QueueOptions as WireOptions } from '@tidemark/messages';
import type { SimpleQueueOptions, SimpleQueueValues } from '../generated/queue-options.ts';
import { requireInteger } from '../settings/argument-checks.ts';
import { durationMs, type Duration } from '../settings/duration.ts';
import {
  compoundConversions,
  type CompoundQueueOptions,
  type CompoundQueueValues,
} from './compound-options.ts';

/** Options that apply to all jobs and workers of the queue. An option that is left out keeps its value. */
interface StoredQueueOptions extends SimpleQueueOptions, CompoundQueueOptions {}

export interface NewQueueOptions extends StoredQueueOptions {
  /**
   * Applies when the queue is created. Any number of workers can share a partition. Default: `num.partitions`
   * of the cluster.
   */
  readonly partitions?: number | undefined;
  /** Applies when the queue is created. Default: `default.replication.factor` of the cluster. */
  readonly replicationFactor?: number | undefined;
}

export interface QueueChanges extends StoredQueueOptions {
  /**
   * Pauses or resumes the queue. While it is paused, workers get no new jobs, but running jobs continue and
   * jobs can be added.
   */
  readonly paused?: boolean | undefined;
}

export interface QueueDescription {
  readonly name: string;
  /** The unique ID of the queue. A queue that is deleted and created again gets a new ID. */
  readonly id: string;
  readonly partitions: number;
  readonly replicationFactor: number;
  /** The values that are in force. Durations are in ms. */
  readonly options: SimpleQueueValues & CompoundQueueValues & { readonly paused: boolean };
}

const storedOptions = Object.fromEntries(queueOptionNames.map((name) => [name, true])) as Record<
  QueueOptionName,
  true
>;

/** The names of the options for a new queue, in the form that `createPropertyCheck` takes. */
export const newQueueOptionNames = { ...storedOptions, partitions: true, replicationFactor: true } as const;
export const queueChangeNames = { ...storedOptions, paused: true } as const;

/** Converts the options that are set to their wire format. Throws INVALID_REQUEST for an invalid value. */
export function toWireOptions(options: QueueChanges): WireOptions {
  const wire: Partial<Record<keyof WireOptions, unknown>> = {};
  for (const name of queueOptionNames) {
    const value = options[name];
    if (value !== undefined) wire[queueOptionTable[name].field] = conversionOf(name).toWire(value);
  }
  if (options.paused !== undefined)
    wire.paused = checkedValue('paused', groupConfigs.specs[PAUSED_CONFIG], options.paused);
  return wire as WireOptions;
}

/** The fields of `EnsureQueueRequest` for the options. Throws INVALID_REQUEST. */
export function toWireDeclaration(options: NewQueueOptions) {
  const { partitions, replicationFactor } = options;
  requireInteger('partitions', partitions, 1, MAX_INT32);
  requireInteger('replicationFactor', replicationFactor, 1, 2 ** 15 - 1);
  return {
    options: toWireOptions(options),
    partitionCount: partitions ?? 0,
    replicationFactor: replicationFactor ?? 0,
  };
}

export function toQueueDescription(queue: DescribedQueueOutput): QueueDescription {
  const wire = queue.options!;
  const values = queueOptionNames.map(
    (name) => [name, conversionOf(name).fromWire(wire[queueOptionTable[name].field])] as const,
  );
  return {
    name: queue.queue,
    id: queue.queueId,
    partitions: queue.partitionCount,
    replicationFactor: queue.replicationFactor,
    options: { ...Object.fromEntries(values), paused: wire.paused } as QueueDescription['options'],
  };
}

function conversionOf(name: QueueOptionName): {
  toWire(value: unknown): unknown;
  fromWire(value: unknown): unknown;
} {
  if (isCompoundQueueOption(name)) return compoundConversions[name];
  const spec = queueOptionSpec(name);
  const isLimit = spec.noLimit !== undefined;
  return {
    toWire: (value) => (isLimit && value === null ? 0 : checkedValue(name, spec, value)),
    fromWire: (value) => (isLimit && value === 0 ? null : value),
  };
}

/** Checks a value against its setting, and converts a duration to ms. Throws INVALID_REQUEST. */
function checkedValue(name: string, spec: ConfigSpec, given: unknown): unknown {
  const value = spec.unit === 'ms' ? durationMs(name, given as Duration) : given;
  const expected = expectedValue(spec, value);
  if (expected === undefined) return value;
  throw new TidemarkError('INVALID_REQUEST', `${name} is ${inspect(given)}; it must be ${expected}`);
}
