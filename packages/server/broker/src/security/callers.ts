// Remembers the identity of each call. The security gate determines it once.

import { isIP } from 'node:net';
import type { Caller } from '@tidemark/api';
import type { AnyServerCall } from './auth-interceptor.ts';

/** A property costs less than an entry in a WeakMap, which the garbage collector has to visit. */
const CALLER = Symbol('caller');

interface IdentifiedCall {
  [CALLER]?: Caller;
}

export function rememberCaller(call: AnyServerCall, caller: Caller): void {
  (call as IdentifiedCall)[CALLER] = caller;
}

/** Returns undefined for calls that did not pass a gate. */
export const callerOf = (call: object): Caller | undefined => (call as IdentifiedCall)[CALLER];

/**
 * Returns an IP address in the canonical notation that `Caller.host` uses, or undefined if the text is not an
 * IP address.
 */
export function canonicalAddress(address: string): string | undefined {
  // An IPv6 zone such as `%eth0` is rejected, because neither socket addresses nor addresses in URLs have
  // one.
  if (isIP(address) === 0 || address.includes('%')) return undefined;
  return isIP(address) === 4 ? address : new URL(`http://[${address}]`).hostname.slice(1, -1);
}
