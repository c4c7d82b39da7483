// The identity of a client. The protocol adapter determines it for each request.

import { ANONYMOUS } from '@tidemark/config';

export interface Caller {
  readonly principal: string;
  readonly host: string;
  /** `client.id`, or an empty string if the client sent none. */
  readonly clientId: string;
}

export const ANONYMOUS_CALLER: Caller = { principal: ANONYMOUS, host: '', clientId: '' };
