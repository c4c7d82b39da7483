// SaslAuthenticate: one message of the exchange that SaslHandshake has started. After an error, the connection is closed.

import { kafkaTypes } from '@tidemark/codec';
import { errorTable, TidemarkError } from '@tidemark/core';
import { errorCode, serve } from '../../server/handler.ts';
import { api } from '../../wire/api.ts';

const { bytes, int16, int64, string } = kafkaTypes;

export const saslAuthenticate = api({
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

const refused = (error: { readonly code?: number; readonly message?: string }) => ({
  errorCode: errorCode(error),
  errorMessage: error.message ?? null,
  authBytes: new Uint8Array(0),
  sessionLifetimeMs: 0,
});

export const saslAuthenticateHandler = serve(saslAuthenticate, {
  async handle({ sasl }, { authBytes }) {
    if (sasl === undefined) return refused(errorTable.ILLEGAL_SASL_STATE);
    try {
      return { errorCode: 0, errorMessage: null, ...(await sasl.next(authBytes)) };
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      return refused({ code: thrown.code, message: thrown.detail });
    }
  },
  refuse: (_request, error) => refused(error),
});
