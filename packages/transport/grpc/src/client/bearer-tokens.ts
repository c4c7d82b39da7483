// The JWT that the channels of a client send. Contract: the provider is asked for one token at a time, and
// again before that expires. If it fails, calls use the previous token for as long as that is valid.

import { withTimeout } from '@tidemark/async';
import { TidemarkError, type Clock } from '@tidemark/core';

/** Returns a JWT of the identity provider, without the word `Bearer`. */
export type TokenProvider = () => string | Promise<string>;

/** A token is renewed after this part of its lifetime, so that it does not expire during a call. */
export const RENEW_AFTER = 0.8;
/**
 * Minimum time between two requests to the provider. Without it, a provider that fails, or that returns the
 * same token until it expires, would be asked on every call.
 */
const MIN_RENEWAL_INTERVAL_MS = 1_000;
const PROVIDER_TIMEOUT_MS = 10_000;
/**
 * If a broker rejects a token that was obtained less than this long ago, the rejection is treated as final,
 * because the provider is unlikely to have a better token.
 */
const FRESH_MS = 5_000;

/** All times are on the monotonic clock. */
export interface Token {
  readonly text: string;
  readonly obtainedAtMs: number;
  readonly expiresAtMs: number;
}

export class BearerTokens {
  readonly #provider: TokenProvider;
  readonly #clock: Clock;
  #token: Token | undefined;
  #renewAtMs = 0;
  #pending: Promise<Token> | undefined;

  constructor(provider: TokenProvider, clock: Clock) {
    this.#provider = provider;
    this.#clock = clock;
  }

  /**
   * Rejects with NETWORK_EXCEPTION if the provider fails, and SASL_AUTHENTICATION_FAILED if it returns no
   * JWT.
   */
  current(): Promise<Token> {
    const token = this.#token;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#renewAtMs || this.#pending === undefined) {
      this.#renewAtMs = Infinity;
      this.#pending = this.#obtain();
      // A failed renewal is retried later. Only calls that have no valid token wait for the renewal and see
      // its error.
      this.#pending.catch(() => {
        this.#renewAtMs = this.#clock.monotonicMs() + MIN_RENEWAL_INTERVAL_MS;
      });
    }
    return token !== undefined && nowMs < token.expiresAtMs ? Promise.resolve(token) : this.#pending;
  }

  /** Called when a broker has rejected the token. Returns true if another one may be accepted. */
  reject(token: Token): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#token === token) {
      this.#token = undefined;
      if (this.#renewAtMs !== Infinity) this.#renewAtMs = token.obtainedAtMs + MIN_RENEWAL_INTERVAL_MS;
    }
    const hasExpiredSince = token.obtainedAtMs < token.expiresAtMs && token.expiresAtMs <= nowMs;
    return hasExpiredSince || nowMs - token.obtainedAtMs >= FRESH_MS;
  }

  async #obtain(): Promise<Token> {
    const text = await this.#askProvider();
    const lifetimeMs = readExpiryMs(text) - this.#clock.wallMs();
    const nowMs = this.#clock.monotonicMs();
    this.#renewAtMs = nowMs + Math.max(MIN_RENEWAL_INTERVAL_MS, lifetimeMs * RENEW_AFTER);
    this.#token = { text, obtainedAtMs: nowMs, expiresAtMs: nowMs + lifetimeMs };
    return this.#token;
  }

  async #askProvider(): Promise<string> {
    const ask = async (): Promise<string> => {
      const token: unknown = await this.#provider();
      return typeof token === 'string' ? token.trim() : '';
    };
    const text = await withTimeout(this.#clock, PROVIDER_TIMEOUT_MS, ask, () => undefined).catch(
      (cause: unknown) => {
        throw new TidemarkError('NETWORK_EXCEPTION', `the token provider has failed: ${String(cause)}`, {
          cause,
        });
      },
    );
    if (text !== undefined) return text;
    throw new TidemarkError(
      'NETWORK_EXCEPTION',
      `the token provider has not returned within ${PROVIDER_TIMEOUT_MS} ms`,
    );
  }
}

/**
 * Reads the claim `exp`, which brokers require. The error does not quote the token, because that is a secret.
 */
function readExpiryMs(token: string): number {
  const [, claims = ''] = /^[\w-]+\.([\w-]+)\.[\w-]+$/.exec(token) ?? [];
  try {
    const parsed = JSON.parse(Buffer.from(claims, 'base64url').toString()) as { exp?: unknown } | null;
    if (typeof parsed?.exp === 'number') return parsed.exp * 1000;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  const text =
    'the token is not a signed JWT with the claim exp: pass it as a string, without the word "Bearer"';
  throw new TidemarkError('SASL_AUTHENTICATION_FAILED', text);
}
