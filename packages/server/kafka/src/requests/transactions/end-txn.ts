// EndTxn. Since version 5, the producer continues with the ID and epoch in the response (KIP-890).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { transactionError } from './transaction-errors.ts';
import { defineApi } from '../../wire/api.ts';

const { boolean, int16, int32, int64, string } = kafkaTypes;

export const endTxn = defineApi({
  key: 26,
  name: 'EndTxn',
  versions: [0, 5],
  flexibleSince: 3,
  request: {
    transactionalId: string,
    producerId: int64,
    producerEpoch: int16,
    committed: boolean,
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    producerId: int64.or(-1).since(5),
    producerEpoch: int16.or(-1).since(5),
  },
});

export const endTxnHandler = defineHandler(endTxn, {
  async handle({ run, version }, { committed, ...producer }) {
    const { error, producerId, producerEpoch } = await run(requests.endTxn, {
      ...producer,
      commit: committed,
      transactionVersion: version >= 5 ? 2 : 0,
    });
    return { errorCode: transactionError(error, version, 2), producerId, producerEpoch };
  },
  errorResponse: (_request, error, version) => ({ errorCode: transactionError(error, version, 2) }),
});
