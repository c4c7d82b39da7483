// Calls whose only result is success or an error. Those to the same broker that are made in the same turn of
// the event loop share one message.

import { integer, listOf, text, type FieldCodec } from '@tidemark/codec';
import { errorName, errorTable, failure, isFailure, type BrokerId, type Failure } from '@tidemark/core';
import { BrokerCalls, brokerCalls, type CallContext, type CallKind } from './broker-calls.ts';

/** Undefined stands for success. */
type Result = Failure | undefined;

export interface BatchedCallKind<Request> extends Omit<CallKind<Request, never>, 'handle' | 'response'> {
  /** Returns the results of the requests of one message, in order. */
  readonly handle: (requests: readonly Request[], timeoutMs: number) => Promise<readonly Result[]>;
}

interface PendingCall<Request> {
  readonly request: Request;
  readonly settle: (result: Result) => void;
}

/** Maximum number of requests in a message. */
const MAX_BATCH = 1_000;

/** 0 for success, otherwise the code of the error plus 2, because codes begin at -1. */
const code = integer<number>(2 ** 16);
const resultCodec: FieldCodec<Result> = {
  write: (writer, failed) => {
    code.write(writer, failed === undefined ? 0 : errorTable[failed.error].code + 2);
    text.write(writer, failed?.message ?? '');
  },
  read: (reader) => {
    const [error, message] = [code.read(reader), text.read(reader)];
    return error === 0 ? undefined : failure(errorName(error - 2), message);
  },
};
const resultsCodec = listOf(resultCodec);

/**
 * Serves a kind of request and returns its client, like `brokerCalls`, but combines the calls to one broker
 * within an event loop turn into one message.
 */
export function batchedCalls<Request>(
  context: CallContext,
  kind: BatchedCallKind<Request>,
): BrokerCalls<Request, undefined> {
  const messages = brokerCalls(context, {
    ...kind,
    request: listOf(kind.request),
    response: () => resultsCodec,
  });
  const pending = new Map<BrokerId, PendingCall<Request>[]>();
  const send = async (to: BrokerId, batch: readonly PendingCall<Request>[]): Promise<void> => {
    const requests = batch.map(({ request }) => request);
    const results = await messages.call(to, requests);
    batch.forEach(({ settle }, at) => {
      if (isFailure(results)) settle(results);
      else if (at < results.length) settle(results[at]);
      else settle(failure('CORRUPT_MESSAGE', `node ${to} has not answered every request of a message`));
    });
  };
  const flush = (): void => {
    const all = [...pending];
    pending.clear();
    for (const [to, calls] of all) {
      for (let at = 0; at < calls.length; at += MAX_BATCH) void send(to, calls.slice(at, at + MAX_BATCH));
    }
  };
  return new BrokerCalls<Request, undefined>(
    context,
    (to, request) =>
      new Promise((settle) => {
        if (pending.size === 0) void Promise.resolve().then(flush);
        const calls = pending.get(to);
        if (calls === undefined) pending.set(to, [{ request, settle }]);
        else calls.push({ request, settle });
      }),
  );
}
