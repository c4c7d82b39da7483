// LogService.InitProducerId: assigns an ID and epoch to an idempotent producer. With a transactional ID, the
// coordinator fences earlier producers and aborts their open transaction.

import { fixedBackoff, retry, Sleeper, type RetryPolicy } from '@tidemark/async';
import { isFailure, type ProducerEpoch, type ProducerId } from '@tidemark/core';
import {
  failureDetail,
  type InitProducerIdRequestOutput,
  type InitProducerIdResponse,
} from '@tidemark/messages';
import type { TransactionalId } from '@tidemark/transaction';
import { onTransactionalId } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { callTransactionCoordinator } from '../transactions/transaction-requests.ts';

interface Request extends InitProducerIdRequestOutput {
  /**
   * How long to wait for a coordinator that is loading, in ms. Default: 0, for clients that retry quietly.
   */
  readonly loadingWaitMs?: number;
}

const LOADING_BACKOFF_MS = 25;

export const initProducerId = defineRequest({
  name: 'InitProducerId',
  cost: perEntry,
  allow: {
    ...onTransactionalId('write'),
    ifUnnamed: { kind: 'clusterOrTopic', operation: 'idempotent-write', onTopic: 'write', error: 'error' },
  },
  async handle(context: BrokerContext, request: Request, call: ApiCall): Promise<InitProducerIdResponse> {
    const { transactionalId, transactionTimeoutMs, producerId = -1, producerEpoch = -1 } = request;
    const sleeper = new Sleeper(context.clock);
    const whileLoading: RetryPolicy = {
      ...fixedBackoff(LOADING_BACKOFF_MS),
      timeoutMs: request.loadingWaitMs ?? 0,
      isRetriable: ({ error }) => error === 'COORDINATOR_LOAD_IN_PROGRESS' && !call.isClosed,
    };
    if (transactionalId === '') {
      const id = await retry(sleeper, whileLoading, () => context.producerIds.next());
      return isFailure(id)
        ? { error: failureDetail(id), producerId: -1, producerEpoch: -1 }
        : { producerId: id, producerEpoch: 0 };
    }
    const expected = { producerId: producerId as ProducerId, producerEpoch: producerEpoch as ProducerEpoch };
    const response = await retry(sleeper, whileLoading, () =>
      callTransactionCoordinator<'initProducerId'>(context, call, {
        type: 'initProducerId',
        transactionalId: transactionalId as TransactionalId,
        timeoutMs: transactionTimeoutMs,
        sessionTimeoutMs: request.sessionTimeoutMs || undefined,
        expected: producerId < 0 ? undefined : expected,
        keepPrepared: request.keepPreparedTxn,
      }),
    );
    if (!response.ok) return { error: failureDetail(response), producerId: -1, producerEpoch: -1 };
    const { commitMetadata } = response;
    return {
      producerId: response.producerId,
      producerEpoch: response.producerEpoch,
      ...(commitMetadata && { commitMetadata }),
    };
  },
});
