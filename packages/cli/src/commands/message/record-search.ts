// What `tidemark message find` searches for, from its options, and in which partitions. Pure functions.
import { partitionForKey } from '@tidemark/client';
import { formatPartition, searchSelectors, type RecordAddress } from '@tidemark/operations';
import { parseKeyValue } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { parseRecordAddress } from '../../partition-selection.ts';
import { choosePartitions } from '../records/record-range.ts';

export interface FindOptions {
  readonly key?: string;
  /** `name=value` */
  readonly header?: readonly string[];
  readonly selector?: string;
  /** `TOPIC:PARTITION:OFFSET` */
  readonly id?: string;
  readonly from: string;
  readonly to?: string;
  readonly partition?: readonly string[];
  readonly allPartitions?: boolean;
  readonly num?: number;
  readonly format?: string;
}

export interface RecordSearch {
  readonly topic: string;
  /** Describes the search in messages, such as `with key "alice"`. */
  readonly condition: string;
  /** Conditions in the language of `share.filter.selector`. A record must match all conditions. */
  readonly selectors: readonly string[];
  readonly key: Uint8Array | undefined;
}

/** Throws a usage failure if the options contradict each other, or select nothing. */
export function recordSearch(topic: string | undefined, options: FindOptions): RecordSearch {
  const { key, header = [], selector } = options;
  if (options.partition !== undefined && options.allPartitions === true) {
    throw usageFailure('--partition and --all-partitions exclude each other');
  }
  if (topic === undefined) throw usageFailure("missing required argument 'topic'", EXAMPLE);
  const headers = header.map(parseKeyValue);
  if (key === undefined && headers.length === 0 && selector === undefined) {
    throw usageFailure('--key, --header, --selector or --id is required', EXAMPLE);
  }
  const conditions = [
    ...(key === undefined ? [] : [`key ${JSON.stringify(key)}`]),
    ...headers.map(([name, value]) => `header ${name}=${JSON.stringify(value)}`),
    ...(selector === undefined ? [] : [selector]),
  ];
  return {
    topic,
    key: key === undefined ? undefined : Buffer.from(key),
    condition: `with ${conditions.join(' and ')}`,
    selectors: searchSelectors(key, headers, selector),
  };
}

const EXAMPLE = 'e.g. tidemark message find orders --key alice';
const OTHER_CONDITIONS = ['key', 'header', 'selector', 'to', 'partition', 'allPartitions'] as const;

/** The record that `--id` names. Throws a usage failure if there are other conditions. */
export function recordWithId(topic: string | undefined, id: string, options: FindOptions): RecordAddress {
  const record = parseRecordAddress(id);
  if (OTHER_CONDITIONS.some((name) => options[name] !== undefined) || options.from !== 'start') {
    throw usageFailure('--id names a single record and excludes all other conditions');
  }
  if (topic !== undefined && topic !== record.topic) {
    throw usageFailure(`record ${id} is not in topic ${topic}`, 'leave out the topic');
  }
  return record;
}

/**
 * The partitions to search, out of `all`. Without a choice of the user, a key is searched where the default
 * partitioner puts it.
 */
export function partitionsToSearch(
  { topic, key }: RecordSearch,
  { partition, allPartitions = false }: FindOptions,
  all: readonly number[],
): readonly number[] {
  if (partition !== undefined) return choosePartitions(all, partition, topic);
  return key === undefined || allPartitions ? all : [partitionForKey(key, all.length)];
}

/** What was searched, for messages: the name of the partition, or the number of partitions. */
export function formatSearchScope(topic: string, partitions: readonly number[]): string {
  const [first] = partitions;
  return partitions.length === 1
    ? formatPartition({ topic, partition: first! })
    : `${partitions.length} partitions of ${topic}`;
}
