// The server side of SCRAM, which keeps the state between the two requests of an exchange. For an unknown
// user, the response looks like that for a known one: its salt is derived from the user name and a
// cluster-wide secret, so that it is the same on every node and at every attempt. Only the proof fails. Each
// proof is checked against two keys, so that the response time does not reveal whether the user exists or
// whether a previous password is still valid.

import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import {
  acceptedScramCredentials,
  DECOY_CREDENTIAL_KEY,
  type AccessImage,
  type ScramCredential,
} from '@tidemark/controller';
import { type Clock, scramHash, type ScramMechanism } from '@tidemark/core';
import {
  finishScramExchange,
  newNonce,
  ScramError,
  scramKeysOf,
  serverFirstMessage,
  type ScramClientFirst,
  type ScramVerifier,
  type ScramServerExchange,
} from '@tidemark/net';

/** Kafka's default number of iterations, used for decoys and by default for users. */
const DECOY_ITERATIONS = 4096;
/** Time limit for the second request, in ms. */
const EXCHANGE_MS = 10_000;
/**
 * Maximum number of pending exchanges, in total and for one address. Limits the memory that clients can use.
 */
const MAX_EXCHANGES = 10_000;
const MAX_PER_ADDRESS = 256;

/** `credential` is undefined for a decoy, which no proof matches. */
interface Verifier extends ScramVerifier {
  readonly credential: ScramCredential | undefined;
}

interface Exchange {
  readonly server: ScramServerExchange<Verifier>;
  readonly user: string;
  readonly address: string;
  readonly endsAtMs: number;
}

export interface StartedScramExchange {
  readonly exchangeId: string;
  readonly serverFirst: Buffer;
}

export interface FinishedScramExchange {
  /** The credential that matches the client's password: the current or the previous one. */
  readonly credential: ScramCredential;
  readonly serverFinal: Buffer;
}

export class ScramExchanges {
  readonly #clock: Clock;
  readonly #access: () => AccessImage;
  /** Ordered by start time. */
  readonly #exchanges = new Map<string, Exchange>();
  readonly #perAddress = new Map<string, number>();
  /** Used until the cluster has its own secret, which is created with the first user. */
  readonly #ownSecret = randomBytes(32);

  constructor(clock: Clock, access: () => AccessImage) {
    this.#clock = clock;
    this.#access = access;
  }

  /** Returns undefined if too many exchanges are pending. */
  start(
    mechanism: ScramMechanism,
    first: ScramClientFirst,
    address: string,
  ): StartedScramExchange | undefined {
    this.#forgetOld();
    const mine = this.#perAddress.get(address) ?? 0;
    if (mine >= MAX_PER_ADDRESS || this.#exchanges.size >= MAX_EXCHANGES) return undefined;
    const { user, nonce: theirs, bare } = first;
    const accepted = acceptedScramCredentials(this.#access(), user, mechanism, this.#clock.wallMs());
    const decoy = this.#decoy(user, mechanism);
    const nonce = theirs + newNonce();
    const serverFirst = serverFirstMessage(nonce, accepted[0] ?? decoy);
    const verifiers = accepted.map((credential): Verifier => {
      const { storedKey, serverKey } = credential ?? decoy;
      return { storedKey, serverKey, credential };
    });
    const exchangeId = randomBytes(16).toString('base64url');
    this.#exchanges.set(exchangeId, {
      server: { mechanism, clientFirstBare: bare, serverFirst, nonce, verifiers },
      user,
      address,
      endsAtMs: this.#clock.monotonicMs() + EXCHANGE_MS,
    });
    this.#perAddress.set(address, mine + 1);
    return { exchangeId, serverFirst: Buffer.from(serverFirst) };
  }

  /**
   * Returns the user of a pending exchange. Throws `ScramError` if the exchange has ended or does not exist.
   */
  userOf(exchangeId: string): string {
    this.#forgetOld();
    const exchange = this.#exchanges.get(exchangeId);
    if (exchange === undefined)
      throw new ScramError('the authentication exchange has expired or does not exist');
    return exchange.user;
  }

  /**
   * Returns undefined if the authentication failed for any reason. Throws `ScramError` if the exchange has
   * ended or does not exist.
   */
  finish(exchangeId: string, clientFinal: Uint8Array): FinishedScramExchange | undefined {
    this.#forgetOld();
    const exchange = this.#exchanges.get(exchangeId);
    if (exchange === undefined)
      throw new ScramError('the authentication exchange has expired or does not exist');
    this.#forget(exchangeId, exchange);
    try {
      const proved = finishScramExchange(exchange.server, clientFinal);
      if (proved?.verifier.credential === undefined) return undefined;
      return { credential: proved.verifier.credential, serverFinal: proved.serverFinal };
    } catch (thrown) {
      if (!(thrown instanceof ScramError)) throw thrown;
      return undefined;
    }
  }

  /**
   * Returns the credential that a clear password matches. A wrong password is hashed for each of the
   * mechanisms, so that the response time does not reveal which of them the user has.
   */
  async findCredential(
    mechanisms: readonly ScramMechanism[],
    user: string,
    password: string,
  ): Promise<ScramCredential | undefined> {
    for (const mechanism of mechanisms) {
      const accepted = acceptedScramCredentials(this.#access(), user, mechanism, this.#clock.wallMs());
      const decoy = this.#decoy(user, mechanism);
      const { salt, iterations } = accepted[0] ?? decoy;
      const { storedKey } = await scramKeysOf(mechanism, password, iterations, salt);
      const found = accepted.find((credential) =>
        timingSafeEqual((credential ?? decoy).storedKey, storedKey),
      );
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #decoy(user: string, mechanism: ScramMechanism) {
    const secret = this.#access().scram.get(DECOY_CREDENTIAL_KEY)?.salt ?? this.#ownSecret;
    const salt = createHmac('sha256', secret).update(`${mechanism}\0${user}`).digest().subarray(0, 24);
    // Keys that match no proof and have the length of real ones.
    const storedKey = createHash(scramHash[mechanism]).update(this.#ownSecret).digest();
    return { salt, iterations: DECOY_ITERATIONS, storedKey, serverKey: storedKey };
  }

  #forgetOld(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [id, exchange] of this.#exchanges) {
      if (exchange.endsAtMs > nowMs) return;
      this.#forget(id, exchange);
    }
  }

  #forget(id: string, { address }: Exchange): void {
    this.#exchanges.delete(id);
    const left = (this.#perAddress.get(address) ?? 1) - 1;
    if (left <= 0) this.#perAddress.delete(address);
    else this.#perAddress.set(address, left);
  }
}
