// InitProducerId, for idempotent and transactional producers.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import type { ResponseError } from '@tidemark/messages';
import { errorCode, defineHandler } from '../server/handler.ts';
import { transactionError } from './transactions/transaction-errors.ts';
import { defineApi } from '../wire/api.ts';

const { int16, int32, int64, string } = kafkaTypes;

export const initProducerId = defineApi({
  key: 22,
  name: 'InitProducerId',
  versions: [0, 5],
  flexibleSince: 2,
  request: {
    transactionalId: string.nullable(),
    transactionTimeoutMs: int32,
    producerId: int64.or(-1).since(3),
    producerEpoch: int16.or(-1).since(3),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    producerId: int64.or(-1),
    producerEpoch: int16,
  },
});

const { COORDINATOR_LOAD_IN_PROGRESS } = errorTable;

/**
 * For producers without a transactional ID. Like Kafka, returns COORDINATOR_LOAD_IN_PROGRESS for all
 * transient errors, for example while there is no active controller. Older Java producers fail for good after
 * any other error.
 */
const idempotentError = (error: Partial<ResponseError> | null | undefined): number =>
  error?.retriable === true ? COORDINATOR_LOAD_IN_PROGRESS.code : errorCode(error);

const codeOf = (
  transactionalId: string | null,
  error: Partial<ResponseError> | null | undefined,
  version: number,
): number => (transactionalId === null ? idempotentError(error) : transactionError(error, version, 4));

/**
 * How long a request waits for a coordinator that is still loading. The first producer of a cluster arrives
 * while its coordinator starts, and librdkafka would log a warning if it got an error.
 */
const LOADING_WAIT_MS = 500;

const NO_PRODUCER = { producerId: -1, producerEpoch: -1 };

export const initProducerIdHandler = defineHandler(initProducerId, {
  async handle({ run, version }, request) {
    const { transactionalId, transactionTimeoutMs, producerId, producerEpoch } = request;
    const isIncomplete = (producerId === -1) !== (producerEpoch === -1);
    if (transactionalId === '' || isIncomplete)
      return { errorCode: errorTable.INVALID_REQUEST.code, ...NO_PRODUCER };
    const expected = producerId < 0 ? {} : { producerId, producerEpoch };
    const response = await run(requests.initProducerId, {
      transactionalId: transactionalId ?? '',
      transactionTimeoutMs,
      ...expected,
      keepPreparedTxn: false,
      loadingWaitMs: LOADING_WAIT_MS,
    });
    const errorCodeOf = codeOf(transactionalId, response.error, version);
    return {
      errorCode: errorCodeOf,
      producerId: response.producerId ?? -1,
      producerEpoch: response.producerEpoch ?? -1,
    };
  },
  errorResponse: ({ transactionalId }, error, version) => ({
    errorCode: codeOf(transactionalId, error, version),
    ...NO_PRODUCER,
  }),
});
