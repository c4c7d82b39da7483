// UnregisterBroker (KIP-631).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { defineApi } from '../../wire/api.ts';

const { int16, int32, string } = kafkaTypes;

export const unregisterBroker = defineApi({
  key: 64,
  name: 'UnregisterBroker',
  versions: [0, 0],
  flexibleSince: 0,
  request: {
    brokerId: int32,
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable(),
  },
});

export const unregisterBrokerHandler = defineHandler(unregisterBroker, {
  async handle({ run }, { brokerId }) {
    const { error } = await run(requests.unregisterBroker, { brokerId, timeoutMs: 0 });
    return errorFields(error);
  },
  errorResponse: (_request, error) => errorFields(error),
});
