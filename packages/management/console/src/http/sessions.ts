// The logins of browsers, in the memory of this node. A session ends with its credential.

import { createHash, randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Clock } from '@tidemark/core';
import type { Login } from '../console-options.ts';

const LIFETIME_MS = 12 * 3_600_000;
/** At a limit, the oldest session ends. */
const MAX_SESSIONS = { total: 10_000, perUser: 50 };

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex');

export class Sessions {
  /** Differs between nodes, because browsers send a cookie to all ports of a host. */
  readonly cookieName: string;
  readonly #clock: Clock;
  /** Map from the SHA-256 digest of a session token to its session, oldest first. */
  readonly #sessions = new Map<string, { readonly login: Login; readonly endMs: number }>();

  constructor(clock: Clock, nodeName: string) {
    this.#clock = clock;
    this.cookieName = `tidemark-${digestOf(nodeName).slice(0, 8)}`;
  }

  principalOf(request: IncomingMessage): string | undefined {
    const session = this.#sessions.get(this.#sessionKey(request));
    const isValid =
      session !== undefined && this.#clock.monotonicMs() < session.endMs && session.login.isValid();
    return isValid ? session.login.principal : undefined;
  }

  /** Returns the value of Set-Cookie. */
  begin(request: IncomingMessage, login: Login): string {
    this.end(request);
    const all = [...this.#sessions];
    const own = all.filter(([, each]) => each.login.principal === login.principal);
    if (own.length >= MAX_SESSIONS.perUser) this.#sessions.delete(own[0]![0]);
    else if (all.length >= MAX_SESSIONS.total) this.#sessions.delete(all[0]![0]);
    const token = randomBytes(32).toString('base64url');
    this.#sessions.set(digestOf(token), { login, endMs: this.#clock.monotonicMs() + LIFETIME_MS });
    const isSecure = 'encrypted' in request.socket || request.headers.origin?.startsWith('https:') === true;
    // The cookie has no Path attribute, so the browser scopes it to `api/`, including any prefix that a proxy
    // adds.
    return `${this.cookieName}=${token}; HttpOnly; SameSite=Strict${isSecure ? '; Secure' : ''}`;
  }

  /** Returns the value of Set-Cookie. */
  end(request: IncomingMessage): string {
    this.#sessions.delete(this.#sessionKey(request));
    return `${this.cookieName}=; Max-Age=0`;
  }

  #sessionKey({ headers: { cookie = '' } }: IncomingMessage): string {
    const prefix = `${this.cookieName}=`;
    return digestOf(
      cookie
        .split(/; */)
        .find((each) => each.startsWith(prefix))
        ?.slice(prefix.length) ?? '',
    );
  }
}
