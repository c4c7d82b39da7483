// RecordService.CommitTransaction: stores records and acknowledges consumed ones, all or nothing.

import {
  checkedByHandler,
  defineRequest,
  maxRangeCount,
  longWork,
  RECORDS_PER_FLUSH,
  requirePermission,
  timeLeftMs,
  TransactionWrites,
  WriteMemory,
  type ApiCall,
} from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import type { CommitTransactionRequestOutput, CommitTransactionResponse } from '@tidemark/messages';
import { ConsumedIdentity, resolveConsumed } from './consumed-identity.ts';
import { RoutedCalls, type CallLimits } from '../routed-calls.ts';
import type { TransactionContext } from '../context.ts';
import { TransactionAttempts } from './transaction-attempts.ts';
import { sequenceIdentity } from './transaction-identity.ts';
import { digestWrites } from './writes-digest.ts';

/** How long a call without an earlier deadline keeps trying. */
const MAX_CALL_MS = 60_000;
/**
 * Estimated memory overhead of one call, including its requests to coordinators. `ITEM_BYTES` is added for
 * each write and delivery ID.
 */
const CALL_BYTES = 16 * 1024;
const ITEM_BYTES = 256;

const allRecords = ({ writes }: CommitTransactionRequestOutput) => writes.flatMap(({ records }) => records);

const bytesBesidesRecords = ({ writes, consumed }: CommitTransactionRequestOutput): number =>
  CALL_BYTES +
  ITEM_BYTES * (consumed?.deliveryIds ?? []).reduce((sum, id) => sum + maxRangeCount(id), writes.length);

export const commitTransaction = defineRequest({
  name: 'CommitTransaction',
  cost: bytesBesidesRecords,
  allow: checkedByHandler,
  async handle(
    context: TransactionContext,
    request: CommitTransactionRequestOutput,
    call: ApiCall,
  ): Promise<CommitTransactionResponse> {
    const { clock, publicCalls } = context;
    if (call.isClosed) throw cancelledError();
    const stopped = new AbortController();
    const timeoutMs = timeLeftMs(clock, call, MAX_CALL_MS);
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const timer = clock.setTimer(timeoutMs, () => {
      const text = `the transaction has waited ${timeoutMs} ms for replicas, a quota or space in a queue; repeat the call`;
      stopped.abort(new TidemarkError('REQUEST_TIMED_OUT', text));
    });
    call.onEnd(() => stopped.abort(cancelledError()));
    const committing = commit(context, call, request, { deadlineMs, signal: stopped.signal });
    // Register the call so that a broker shutdown waits for it and does not leave an open transaction behind.
    const running = {
      fail: (error: TidemarkError) => stopped.abort(error),
      drain: () => Promise.allSettled([committing]).then(() => undefined),
    };
    publicCalls.add(running);
    try {
      return await committing;
    } finally {
      timer.cancel();
      publicCalls.remove(running);
    }
  },
});

async function commit(
  context: TransactionContext,
  call: ApiCall,
  request: CommitTransactionRequestOutput,
  limits: Required<CallLimits>,
): Promise<CommitTransactionResponse> {
  const { consumed, sequence } = request;
  if (!consumed === !sequence)
    throw new TidemarkError(
      'INVALID_REQUEST',
      'set either consumed or sequence, so that a retry can be recognized',
    );
  if (sequence && request.writes.every(({ records }) => records.length === 0))
    throw new TidemarkError('INVALID_REQUEST', 'a transaction with a sequence needs at least one record');
  const { caller } = call;
  const recordCount = request.writes.reduce((count, { records }) => count + records.length, 0);
  if (recordCount > RECORDS_PER_FLUSH) await longWork(context, caller).pause();
  await reserveMemory(context, call, request, limits.signal);
  if (recordCount > RECORDS_PER_FLUSH) await longWork(context, caller).pause();
  const writes = new TransactionWrites(context, call);
  const calls = new RoutedCalls(context, caller);
  const content = await digestWrites(request.writes, longWork(context, caller));
  const identity = consumed
    ? new ConsumedIdentity(context, calls, await resolveConsumed(context, caller, consumed), content)
    : sequenceIdentity(sequence!, content);
  requirePermission(context, caller, 'write', 'transactional-id', identity.transactionalId);
  await writes.add(request.writes);
  return new TransactionAttempts({ context, calls, identity, writes, limits }).run();
}

/**
 * Waits for memory for the records of the request, and keeps it reserved until the call ends. Rejects if
 * `signal` aborts during the wait.
 */
function reserveMemory(
  context: TransactionContext,
  call: ApiCall,
  request: CommitTransactionRequestOutput,
  signal: AbortSignal,
): Promise<void> {
  const memory = new WriteMemory(context, call, allRecords(request), 'call');
  call.onEnd(() => memory.release());
  const { granted } = memory;
  if (granted === undefined) return Promise.resolve();
  return new Promise((resolve, reject) => {
    const giveUp = (): void => reject(memory.shortageError());
    signal.addEventListener('abort', giveUp);
    void granted.then((isGranted) => {
      signal.removeEventListener('abort', giveUp);
      if (isGranted) resolve();
      else if (!signal.aborted) giveUp();
    });
  });
}

const cancelledError = (): TidemarkError =>
  new TidemarkError('REQUEST_TIMED_OUT', 'the caller has stopped waiting');
