// AddOffsetsToTxn.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { transactionError } from './transaction-errors.ts';
import { defineApi } from '../../wire/api.ts';

const { int16, int32, int64, string } = kafkaTypes;

export const addOffsetsToTxn = defineApi({
  key: 25,
  name: 'AddOffsetsToTxn',
  versions: [0, 4],
  flexibleSince: 3,
  request: {
    transactionalId: string,
    producerId: int64,
    producerEpoch: int16,
    groupId: string,
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
  },
});

export const addOffsetsToTxnHandler = defineHandler(addOffsetsToTxn, {
  async handle({ run, version }, request) {
    const { error } = await run(requests.addOffsetsToTxn, request);
    return { errorCode: transactionError(error, version, 2) };
  },
  errorResponse: (_request, error, version) => ({ errorCode: transactionError(error, version, 2) }),
});
