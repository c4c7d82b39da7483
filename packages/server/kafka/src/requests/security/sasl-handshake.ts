// SaslHandshake: selects the mechanism. The client then sends its messages in SaslAuthenticate requests, or
// bare after version 0.

import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, string } = kafkaTypes;

export const saslHandshake = defineApi({
  key: 17,
  name: 'SaslHandshake',
  versions: [0, 1],
  flexibleSince: Infinity,
  request: {
    mechanism: string,
  },
  response: {
    errorCode: int16,
    mechanisms: array(string),
  },
});

export const saslHandshakeHandler = defineHandler(saslHandshake, {
  handle({ sasl, version }, { mechanism }) {
    // The client expects SASL, but the listener does not require it.
    if (sasl === undefined) return { errorCode: errorTable.ILLEGAL_SASL_STATE.code, mechanisms: [] };
    const { enabled } = sasl.mechanisms;
    if (!enabled.includes(mechanism)) {
      return { errorCode: errorTable.UNSUPPORTED_SASL_MECHANISM.code, mechanisms: enabled };
    }
    sasl.start(mechanism, version === 0);
    return { errorCode: 0, mechanisms: enabled };
  },
  errorResponse: (_request, error) => ({ errorCode: errorCode(error), mechanisms: [] }),
});
