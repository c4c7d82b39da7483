// UnregisterBroker (KIP-631).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { serve } from '../../server/handler.ts';
import { errorOf } from '../partition-error.ts';
import { api } from '../../wire/api.ts';

const { int16, int32, string } = kafkaTypes;

export const unregisterBroker = api({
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

export const unregisterBrokerHandler = serve(unregisterBroker, {
  async handle({ run }, { brokerId }) {
    const { error } = await run(requests.unregisterBroker, { brokerId, timeoutMs: 0 });
    return errorOf(error);
  },
  refuse: (_request, error) => errorOf(error),
});
