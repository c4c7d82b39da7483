// SaslAuthenticate: one message of the exchange that SaslHandshake has started. After an error, the
// connection is closed.

import { kafkaTypes } from '@tidemark/codec';
import { errorTable, TidemarkError } from '@tidemark/core';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { bytes, int16, int64, string } = kafkaTypes;

export const saslAuthenticate = defineApi({
  key: 36,
  name: 'SaslAuthenticate',
  versions: [0, 2],
  flexibleSince: 2,
  request: {
    authBytes: bytes,
  },
  response: {
    errorCode: int16,
    errorMessage: string.nullable(),
    authBytes: bytes,
    sessionLifetimeMs: int64.since(1),
  },
});

const rejected = (error: { readonly code?: number; readonly message?: string }) => ({
  errorCode: errorCode(error),
  errorMessage: error.message ?? null,
  authBytes: new Uint8Array(0),
  sessionLifetimeMs: 0,
});

export const saslAuthenticateHandler = defineHandler(saslAuthenticate, {
  async handle({ sasl }, { authBytes }) {
    if (sasl === undefined) return rejected(errorTable.ILLEGAL_SASL_STATE);
    try {
      return { errorCode: 0, errorMessage: null, ...(await sasl.next(authBytes)) };
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      return rejected({ code: thrown.code, message: thrown.detail });
    }
  },
  errorResponse: (_request, error) => rejected(error),
});
