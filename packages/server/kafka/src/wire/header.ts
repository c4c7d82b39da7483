// The headers before the body of each request and response.

import { kafkaTypes, MessageSchema } from '@tidemark/codec';
import type { Api } from './api.ts';

const { freeText, int16, int32, struct } = kafkaTypes;

/** Has a 16-bit length in every version, so that a broker can read it without knowing the API. */
const clientId = freeText.inflexible();

/**
 * Versions 1 and 2. Version 2 only adds tagged fields at the end, so the other fields of any request can be
 * read as version 1.
 */
export const requestHeader = new MessageSchema(
  struct({ apiKey: int16, apiVersion: int16, correlationId: int32, clientId: clientId.nullable() }),
  2,
);

/** Versions 0 and 1. */
export const responseHeader = new MessageSchema(struct({ correlationId: int32 }), 1);

type Versioned = Pick<Api<never, never>, 'key' | 'flexibleSince'>;

/** Returns the version of the header of a request with this API version. */
export const requestHeaderVersion = ({ flexibleSince }: Versioned, version: number): 1 | 2 =>
  version >= flexibleSince ? 2 : 1;

const API_VERSIONS = 18;

/**
 * Like `requestHeaderVersion`, for responses. ApiVersions always has version 0: clients read it before they
 * know the broker's versions.
 */
export const responseHeaderVersion = ({ key, flexibleSince }: Versioned, version: number): 0 | 1 =>
  key !== API_VERSIONS && version >= flexibleSince ? 1 : 0;
