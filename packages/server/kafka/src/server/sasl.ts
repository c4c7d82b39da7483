// SASL on a connection: until the client has authenticated, only the requests that lead there are served.
// When the session expires, the client must authenticate again on the same connection (KIP-368).

import { TidemarkError } from '@tidemark/core';
import type { FrameLimit } from './frame-decoder.ts';

/** An authenticated client. */
export interface SaslLogin {
  readonly principal: string;
  /** After this time the client must authenticate again, in ms. 0: never. */
  readonly lifetimeMs: number;
  /** False if the session has expired, or if the credential was changed or removed. */
  isValid(): boolean;
}

/** One authentication exchange. */
export interface SaslExchange {
  /**
   * Continues the exchange with a message of the client. Throws SASL_AUTHENTICATION_FAILED, after a delay
   * that slows down guessing.
   */
  next(message: Uint8Array): Promise<{
    readonly message: Uint8Array;
    /** Set when the client has authenticated. */
    readonly login?: SaslLogin;
  }>;
}

export interface SaslMechanisms {
  readonly enabled: readonly string[];
  /**
   * Maximum size of a request before the client has authenticated, in bytes (`sasl.server.max.receive.size`).
   */
  readonly maxReceiveBytes: number;
  /** `host` is the client's address. */
  start(mechanism: string, host: string): SaslExchange;
}

const SASL_HANDSHAKE = 17;
const API_VERSIONS = 18;
const SASL_AUTHENTICATE = 36;
/** The keys of the APIs that need no authentication. */
const BEFORE: ReadonlySet<number> = new Set([SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE]);

export class SaslSession {
  readonly mechanisms: SaslMechanisms;
  readonly #host: string;
  #exchange: SaslExchange | undefined;
  #isBare = false;
  #login: SaslLogin | undefined;
  #isRejected = false;

  constructor(mechanisms: SaslMechanisms, host: string) {
    this.mechanisms = mechanisms;
    this.#host = host;
  }

  get principal(): string | undefined {
    return this.#login?.principal;
  }

  /**
   * The size limit for requests until the client has authenticated. Afterwards it is undefined, and the
   * normal limit applies.
   */
  get receiveLimit(): FrameLimit | undefined {
    if (this.#login !== undefined) return undefined;
    return { bytes: this.mechanisms.maxReceiveBytes, setting: 'sasl.server.max.receive.size' };
  }

  /** The authentication failed. The connection is closed after the response. */
  get isRejected(): boolean {
    return this.#isRejected;
  }

  /** The next message of the client is not a request but a message of the exchange. */
  get expectsBareMessage(): boolean {
    return this.#isBare && this.#exchange !== undefined;
  }

  /**
   * Begins an exchange. Clients that predate SaslAuthenticate (KIP-152) send its messages bare, without a
   * request around them.
   */
  start(mechanism: string, isBare: boolean): void {
    this.#exchange = this.mechanisms.start(mechanism, this.#host);
    this.#isBare = isBare;
  }

  /** Continues the exchange. After an error, nothing else is accepted. */
  async next(
    authBytes: Uint8Array,
  ): Promise<{ readonly authBytes: Uint8Array; readonly sessionLifetimeMs: number }> {
    try {
      if (this.#exchange === undefined) {
        throw new TidemarkError('ILLEGAL_SASL_STATE', 'send SaslHandshake first');
      }
      const { message, login } = await this.#exchange.next(authBytes);
      if (login !== undefined) this.#complete(login);
      return { authBytes: message, sessionLifetimeMs: login?.lifetimeMs ?? 0 };
    } catch (thrown) {
      this.#isRejected = true;
      throw thrown;
    }
  }

  #complete(login: SaslLogin): void {
    this.#exchange = undefined;
    if (this.#login !== undefined && this.#login.principal !== login.principal) {
      const cause = `the connection belongs to ${this.#login.principal}; open another one for ${login.principal}`;
      throw new TidemarkError('SASL_AUTHENTICATION_FAILED', cause);
    }
    this.#login = login;
  }

  /** Returns why the client may not send requests of this API now, or undefined. */
  rejection(apiKey: number): string | undefined {
    if (this.#isRejected) return 'the client sent another request after its authentication had failed';
    if (BEFORE.has(apiKey) || this.#login?.isValid() === true) return undefined;
    return this.#login === undefined
      ? `API ${apiKey} needs authentication: set security.protocol and sasl.* in the client`
      : `the session of ${this.#login.principal} has expired or its credential has changed, and the client has not authenticated again`;
  }
}
