// TransactionService.FindTransactionCoordinators. Any broker can respond. The first call in a cluster creates
// `__transaction_state`.

import { coordinatorOf } from '@tidemark/coordinators';
import { isFailure, type Failure } from '@tidemark/core';
import {
  failureDetail,
  type FindTransactionCoordinatorsRequestOutput,
  type FindTransactionCoordinatorsResponse,
  type TransactionCoordinator,
} from '@tidemark/messages';
import { onTransactionalIds } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { clientEndpoint } from '../cluster/metadata-responses.ts';
import { TOPIC_CREATION_TIMEOUT_MS } from './transaction-requests.ts';

export const findTransactionCoordinators = defineRequest({
  name: 'FindTransactionCoordinators',
  cost: perEntry,
  allow: onTransactionalIds('coordinators', 'describe'),
  async handle(
    context: BrokerContext,
    { transactionalIds }: FindTransactionCoordinatorsRequestOutput,
  ): Promise<FindTransactionCoordinatorsResponse> {
    const topic = await context.transactionsTopic.ensure(TOPIC_CREATION_TIMEOUT_MS);
    const coordinators = transactionalIds.map((transactionalId): TransactionCoordinator => {
      const reject = (error: Failure): TransactionCoordinator => ({
        transactionalId,
        error: failureDetail(error),
        nodeId: -1,
        host: '',
        port: -1,
      });
      if (isFailure(topic)) return reject(topic);
      const broker = coordinatorOf(context.metadata.image, topic, transactionalId);
      if (isFailure(broker)) return reject(broker);
      const endpoint = clientEndpoint(broker, context.listenerName);
      return { transactionalId, nodeId: broker.id, host: endpoint?.host ?? '', port: endpoint?.port ?? 0 };
    });
    return { coordinators };
  },
});
