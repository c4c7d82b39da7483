// Calls about the transactions of any producer.
import { TidemarkError } from '@tidemark/core';
import { errorFromDetail, throwFromDetail, transactionService } from '@tidemark/grpc';
import type { TransactionDescriptionOutput } from '@tidemark/messages';
import type { CoordinatorCallOptions, CoordinatorCalls } from '../group/coordinator-calls.ts';
import type { TransactionalProducer } from '../producer/producer-identity.ts';

const method = transactionService.DescribeTransactions;

/** Describes the latest transaction of a transactional ID. Returns undefined if the ID is not in use. */
export async function describeTransaction(
  calls: CoordinatorCalls,
  transactionalId: string,
  options: CoordinatorCallOptions,
): Promise<Omit<TransactionDescriptionOutput, 'error'> | undefined> {
  const { error, ...described } = await calls.call(
    {
      ...method,
      // Unwrap the single transaction, so that its error counts as the error of the call.
      responseDeserialize: (bytes: Buffer) => {
        const [described] = method.responseDeserialize(bytes).transactions;
        if (described === undefined) {
          throw new TidemarkError('UNKNOWN_SERVER_ERROR', 'the response is empty');
        }
        return described;
      },
    },
    () => ({ transactionalIds: [transactionalId] }),
    options,
  );
  if (error?.name === 'TRANSACTIONAL_ID_NOT_FOUND') return undefined;
  throwFromDetail(error);
  return described;
}

/**
 * Commits or aborts a transaction. Returns the coordinator's error if it refuses, for example because the
 * transaction has already ended.
 */
export async function endTransaction(
  calls: CoordinatorCalls,
  { transactionalId, producerId, producerEpoch }: TransactionalProducer,
  commit: boolean,
  options: CoordinatorCallOptions,
): Promise<TidemarkError | undefined> {
  const request = { transactionalId, producerId, producerEpoch, commit, transactionVersion: 2 };
  const { error } = await calls.call(transactionService.EndTxn, () => request, options);
  return errorFromDetail(error);
}
