// Builds requests from the schemas of both protocols, with every field set and with lists of a given length.

import type { FieldDescription } from '@tidemark/codec';
import type { MessageShape } from '@tidemark/grpc';

export const TOPIC = 'orders';
export const QUEUE = 'mails';
export const PARTITION_COUNT = 200;

export interface Filling {
  /** The number of entries in all lists together. */
  readonly entryCount: number;
  /** Whether the entries are in the outermost lists, or in the lists of a single entry. */
  readonly isNested: boolean;
  /** The topic that the entries name. Otherwise each names a missing one, and so gets an error text. */
  readonly topicId: string | undefined;
}

function text(name: string, at: number, { topicId }: Filling): string {
  if (/topicIds?$/i.test(name)) return topicId ?? '';
  if (/^queues?$/.test(name)) return QUEUE;
  if (topicId !== undefined && /^(name|topic|topics|topicNames?|resourceName)$/.test(name)) return TOPIC;
  return `missing-${at}-${'x'.repeat(12)}`;
}

function number(name: string, at: number): number {
  if (/^(partitions?|partitionIndex(es)?|index)$/.test(name)) return at;
  if (name === 'correlationId') return at + 1;
  if (/^(maxWaitMs|timeoutMs)$/.test(name)) return 1000;
  if (
    /^(sessionEpoch|shareSessionEpoch|sessionId|memberEpoch|isolationLevel)$|offset$|leaderEpoch$/i.test(name)
  )
    return 0;
  // The test must not remove its only node.
  if (/^(brokerId|nodeId|voterId)$/.test(name)) return 99;
  return /Bytes$/.test(name) ? 1_000_000 : /Ms$/.test(name) ? 10_000 : 1;
}

/**
 * Returns the length of each of `listCount` lists, and the number of entries that is left for the lists in
 * its entries.
 */
function divide(count: number, listCount: number, goesDeeper: boolean): readonly [number, number] {
  const share = Math.ceil(count / Math.max(1, listCount));
  return goesDeeper ? [1, share] : [share, 0];
}

const hasLists = (shape: MessageShape | undefined): boolean =>
  shape?.fields.some(({ kind, message }) => kind === 'list' || hasLists(message)) === true;

/** Only the first field of each oneof is set. */
export function grpcRequest(
  shape: MessageShape,
  filling: Filling,
  count = filling.entryCount,
  at = 0,
): object {
  const fields = shape.fields.filter(
    ({ name, oneof }) =>
      oneof === undefined || shape.fields.find((each) => each.oneof === oneof)!.name === name,
  );
  const listCount = fields.filter(({ kind, message }) => kind !== 'single' || hasLists(message)).length;
  const entries = fields.map(({ name, type, kind, message }): [string, unknown] => {
    const value = (index: number, innerCount: number): unknown => {
      if (message !== undefined) return grpcRequest(message, filling, innerCount, index);
      if (type === 'string') return text(name, index, filling);
      if (type === 'bytes') return Buffer.from(/token$/i.test(name) ? '' : 'x');
      return type === 'bool' ? !name.startsWith('all') || filling.entryCount <= 1 : number(name, index);
    };
    const [length, innerCount] = divide(
      count,
      listCount,
      kind === 'single' || (filling.isNested && hasLists(message)),
    );
    if (kind === 'single') return [name, value(at, innerCount)];
    const values = Array.from({ length }, (_, index) => value(index, innerCount));
    return [
      name,
      kind === 'list' ? values : Object.fromEntries(values.map((each, index) => [`k${index}`, each])),
    ];
  });
  return Object.fromEntries(entries);
}

const hasArrays = ({ shape }: FieldDescription): boolean =>
  shape.type === 'array' || (shape.type === 'struct' && Object.values(shape.fields).some(hasArrays));

export function kafkaRequest(
  field: FieldDescription,
  filling: Filling,
  count = filling.entryCount,
  name = '',
  at = 0,
): unknown {
  const { shape } = field;
  if (shape.type === 'struct') {
    const share = Math.ceil(count / Math.max(1, Object.values(shape.fields).filter(hasArrays).length));
    return Object.fromEntries(
      Object.entries(shape.fields).map(([key, each]) => [key, kafkaRequest(each, filling, share, key, at)]),
    );
  }
  if (shape.type === 'array') {
    const [length, innerCount] = divide(count, 1, filling.isNested && hasArrays(shape.element));
    return Array.from({ length }, (_, index) =>
      kafkaRequest(shape.element, filling, innerCount, name, index),
    );
  }
  if (shape.type === 'string') return text(name, at, filling);
  if (shape.type === 'uuid') return filling.topicId ?? `${at}`.padStart(21, 'B') + 'A';
  if (shape.type === 'bytes' || shape.type === 'records') return Buffer.from('x');
  if (shape.type === 'boolean') return !name.startsWith('allow');
  return name === 'resourceType' ? 2 : number(name, at);
}
