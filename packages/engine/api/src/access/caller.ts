// The identity of a client. The protocol adapter determines it for each request.

import { ANONYMOUS } from '@tidemark/config';
import type { ClientConnection } from '../connections/client-connection.ts';

export interface Caller {
  readonly principal: string;
  readonly host: string;
  /** `client.id`, or an empty string if the client sent none. */
  readonly clientId: string;
  /** Undefined if a node makes the request on behalf of the client. */
  readonly connection?: ClientConnection | undefined;
}

/** Returns the owner of a caller's memory accounts: its principal, or its address if it is anonymous. */
export const ownerOf = ({ principal, host }: Caller): string => (principal === ANONYMOUS ? host : principal);

export const ANONYMOUS_CALLER: Caller = { principal: ANONYMOUS, host: '', clientId: '' };
