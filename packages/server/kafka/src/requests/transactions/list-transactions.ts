// ListTransactions. Unknown states are returned and do not match any transaction. Patterns (version 2) are
// not supported, because the regular expression of a client could block the broker.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { transactionStates } from '@tidemark/transaction';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, int64, string, struct } = kafkaTypes;

export const listTransactions = defineApi({
  key: 66,
  name: 'ListTransactions',
  versions: [0, 2],
  flexibleSince: 0,
  request: {
    stateFilters: array(string),
    producerIdFilters: array(int64),
    durationFilter: int64.or(-1).since(1),
    transactionalIdPattern: string.nullable().or(null).since(2),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    unknownStateFilters: array(string),
    transactionStates: array(
      struct({ transactionalId: string, producerId: int64, transactionState: string }),
    ),
  },
});

/** Kafka has no state of its own for prepared transactions (KIP-939). */
export const kafkaTransactionState = (state: string): string => (state === 'Prepared' ? 'Ongoing' : state);

const isState = (name: string): boolean => (transactionStates as readonly string[]).includes(name);
/** Kafka accepts this state in a filter, so it is not reported as unknown. It matches no transaction. */
const DEAD = 'Dead';

export const listTransactionsHandler = defineHandler(listTransactions, {
  async handle({ run }, { stateFilters, producerIdFilters, durationFilter, transactionalIdPattern }) {
    if (transactionalIdPattern !== null && transactionalIdPattern !== '') {
      const { code } = errorTable.INVALID_REQUEST;
      return { errorCode: code, unknownStateFilters: [], transactionStates: [] };
    }
    const states = stateFilters.filter(isState);
    const unknownStateFilters = stateFilters.filter((state) => !isState(state) && state !== DEAD);
    // An empty list would select all states.
    if (states.length === 0 && stateFilters.length > 0) {
      return { errorCode: 0, unknownStateFilters, transactionStates: [] };
    }
    const { error, transactions = [] } = await run(requests.listTransactions, {
      states: states.includes('Ongoing') ? [...states, 'Prepared'] : states,
      producerIds: [...producerIdFilters],
      minDurationMs: Math.max(0, durationFilter),
    });
    return {
      errorCode: errorCode(error),
      unknownStateFilters,
      transactionStates: transactions.map(({ transactionalId = '', producerId = -1, state = '' }) => ({
        transactionalId,
        producerId,
        transactionState: kafkaTransactionState(state),
      })),
    };
  },
  errorResponse: (_request, error) => ({
    errorCode: errorCode(error),
    unknownStateFilters: [],
    transactionStates: [],
  }),
});
