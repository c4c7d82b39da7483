// Handlers that pass each record or job to the test, and do what it replies.
import { AsyncLocalStorage } from 'node:async_hooks';
import { trace } from '@opentelemetry/api';
import * as library from '@tidemark/client';
import { TOMBSTONE, type Item, type NewItem, type Output } from '../../driver-protocol.ts';
import { emit, tidemark } from './connection.ts';

type Handled = library.TopicEvent<unknown> | library.QueueJob<unknown>;

export interface Reply {
  readonly call: number;
  readonly outputs: readonly Output[];
  readonly data?: unknown;
  readonly kind?: 'RetryAfter' | 'Postpone' | 'Unrecoverable' | 'Error';
  readonly failure: string;
  readonly delayMs: number;
}

export const replies = new Map<number, (reply: Reply) => void>();
const wasSet = new AsyncLocalStorage<true>();
let lastCall = 0;

export function send(
  topic: library.Topic,
  { data, key, headers }: NewItem,
  transaction?: library.TransactionBuffer,
) {
  return topic.send(data === TOMBSTONE ? library.TOMBSTONE : data, { key, headers, transaction });
}

const sayingLater =
  (kind: NonNullable<Output['later']>) =>
  (_: unknown): never => {
    throw new (kind === 'Postpone' ? library.Postpone : library.RetryAfter)(100);
  };

export async function write(
  transaction: library.TransactionBuffer,
  outputs: readonly Output[],
): Promise<void> {
  for (const output of outputs) {
    const { data, key, headers } = output;
    const format = output.later === undefined ? {} : { serializer: sayingLater(output.later) };
    if ('queue' in output)
      await tidemark.queue(output.queue, format).add(data, { key, headers, transaction });
    else await send(tidemark.topic(output.topic, format), output, transaction);
  }
}

export function describeItem(item: library.TopicRecord<unknown> | Handled): Item {
  return {
    data: 'isTombstone' in item && item.isTombstone ? TOMBSTONE : item.data,
    key: item.key ?? '',
    headers: item.headers as Item['headers'],
    attempt: 'attempt' in item ? item.attempt : 1,
    topic: item.record.topic,
    partition: item.record.partition,
  };
}

export function handler({ id, loadsChildren }: { readonly id: number; readonly loadsChildren?: boolean }) {
  return async (item: Handled): Promise<unknown> => {
    const call = ++lastCall;
    const children = loadsChildren && 'children' in item ? await item.children() : [];
    const details = {
      children: children.map(({ id, state, result = null }) => ({ id, state, result })),
      hasInherited: wasSet.getStore() ?? false,
      spanId: trace.getActiveSpan()?.spanContext().spanId ?? '',
    };
    wasSet.enterWith(true);
    emit({ id, call, item: { ...describeItem(item), ...details } });
    const report = (): void => emit({ told: call });
    item.signal.addEventListener('abort', report);
    const { outputs, data, kind, failure, delayMs } = await new Promise<Reply>((resolve) =>
      replies.set(call, resolve),
    );
    item.signal.removeEventListener('abort', report);
    await write(item.transaction, outputs);
    if (kind === undefined) return data;
    if (kind === 'RetryAfter') throw new library.RetryAfter(delayMs);
    if (kind === 'Postpone') throw new library.Postpone(delayMs);
    throw new (kind === 'Error' ? Error : library.UnrecoverableError)(failure);
  };
}
