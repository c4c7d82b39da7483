// The SCRAM messages and computations for clients and servers (RFC 5802, RFC 7677). Looking up users and
// storing exchanges is up to the caller. As in Kafka, channel binding is not supported. User names are
// escaped, and passwords are used as UTF-8 without normalization.

import { createHash, createHmac, pbkdf2, randomBytes, timingSafeEqual } from 'node:crypto';
import { promisify } from 'node:util';
import { scramHash, scramKeyBytes, type ScramMechanism } from '@tidemark/core';

const GS2_HEADER = 'n,,';
/** The header in base64, which clients without channel binding send. */
const CHANNEL_BINDING = 'biws';
/** Maximum size of a message in bytes. Valid messages are smaller. */
const MAX_MESSAGE = 4096;
/** Limits the CPU time that an unknown server can demand from a client. Higher than Kafka's maximum. */
const MAX_ITERATIONS = 65_536;

/**
 * A message is malformed or does not belong to the exchange. The details must not be sent to the other side.
 */
export class ScramError extends Error {
  override readonly name = 'ScramError';
}

const hmac = (mechanism: ScramMechanism, key: Uint8Array, text: string): Buffer =>
  createHmac(scramHash[mechanism], key).update(text).digest();
const digest = (mechanism: ScramMechanism, bytes: Uint8Array): Buffer =>
  createHash(scramHash[mechanism]).update(bytes).digest();

const derive = promisify(pbkdf2);

export interface ScramKeys {
  readonly salt: Uint8Array;
  readonly iterations: number;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

function saltedPassword(
  mechanism: ScramMechanism,
  password: string,
  salt: Uint8Array,
  iterations: number,
): Promise<Buffer> {
  return derive(password, salt, iterations, scramKeyBytes[mechanism], scramHash[mechanism]);
}

/** Computes the keys that a server stores for a salted password (RFC 5802, section 3). */
export const scramVerifierOf = (mechanism: ScramMechanism, salted: Uint8Array): ScramVerifier => ({
  storedKey: digest(mechanism, hmac(mechanism, salted, 'Client Key')),
  serverKey: hmac(mechanism, salted, 'Server Key'),
});

/** Computes the keys that a server stores for a password. */
export async function scramKeysOf(
  mechanism: ScramMechanism,
  password: string,
  iterations: number,
  salt: Uint8Array = randomBytes(24),
): Promise<ScramKeys> {
  const salted = await saltedPassword(mechanism, password, salt, iterations);
  return { salt, iterations, ...scramVerifierOf(mechanism, salted) };
}

const escapeName = (name: string): string => name.replaceAll('=', '=3D').replaceAll(',', '=2C');

function unescapeName(text: string): string {
  if (/=(?!2C|3D)/.test(text)) throw new ScramError('the user name has an invalid escape sequence');
  return text.replaceAll('=2C', ',').replaceAll('=3D', '=');
}

function textOf(message: Uint8Array): string {
  if (message.length === 0 || message.length > MAX_MESSAGE)
    throw new ScramError('the message is empty or too long');
  return Buffer.from(message).toString('utf8');
}

/**
 * Returns the attributes, which must have the given order. Additional attributes may follow, but mandatory
 * extensions are rejected.
 */
function attributes(text: string, names: readonly string[]): readonly string[] {
  const parts = text.split(',');
  if (parts.some((part) => part.startsWith('m=')))
    throw new ScramError('mandatory extensions are not supported');
  return names.map((name, at) => {
    const part = parts[at];
    if (part === undefined || !part.startsWith(`${name}=`))
      throw new ScramError(`attribute ${name} is missing`);
    return part.slice(2);
  });
}

function base64(text: string): Buffer {
  const bytes = Buffer.from(text, 'base64');
  if (bytes.length === 0 || bytes.toString('base64') !== text)
    throw new ScramError('a value is not valid base64');
  return bytes;
}

/** Visible ASCII characters without a comma. */
const isNonce = (nonce: string): boolean => nonce.length <= 256 && /^[\x21-\x2b\x2d-\x7e]+$/.test(nonce);

export const newNonce = (): string => randomBytes(24).toString('base64');

function xor(a: Uint8Array, b: Uint8Array): Buffer {
  const out = Buffer.alloc(a.length);
  for (let at = 0; at < a.length; at++) out[at] = a[at]! ^ b[at]!;
  return out;
}

/** The client side of one exchange. Throws `ScramError`. */
export class ScramClient {
  readonly #mechanism: ScramMechanism;
  readonly #password: string;
  readonly #nonce: string;
  readonly #firstBare: string;
  #serverSignature: Buffer | undefined;

  constructor(mechanism: ScramMechanism, user: string, password: string, nonce: string = newNonce()) {
    this.#mechanism = mechanism;
    this.#password = password;
    this.#nonce = nonce;
    this.#firstBare = `n=${escapeName(user)},r=${nonce}`;
  }

  get first(): Buffer {
    return Buffer.from(GS2_HEADER + this.#firstBare);
  }

  async final(serverFirst: Uint8Array): Promise<Buffer> {
    const text = textOf(serverFirst);
    const [nonce = '', salt = '', count = ''] = attributes(text, ['r', 's', 'i']);
    if (!nonce.startsWith(this.#nonce) || nonce.length === this.#nonce.length) {
      throw new ScramError('the server nonce does not match');
    }
    const iterations = /^\d{1,6}$/.test(count) ? Number(count) : 0;
    if (iterations < 4096 || iterations > MAX_ITERATIONS)
      throw new ScramError(`the iteration count ${count} is not allowed`);
    const salted = await saltedPassword(this.#mechanism, this.#password, base64(salt), iterations);
    const clientKey = hmac(this.#mechanism, salted, 'Client Key');
    const withoutProof = `c=${CHANNEL_BINDING},r=${nonce}`;
    const authMessage = `${this.#firstBare},${text},${withoutProof}`;
    const signature = hmac(this.#mechanism, digest(this.#mechanism, clientKey), authMessage);
    this.#serverSignature = hmac(this.#mechanism, hmac(this.#mechanism, salted, 'Server Key'), authMessage);
    return Buffer.from(`${withoutProof},p=${xor(clientKey, signature).toString('base64')}`);
  }

  /** True if the server has proved that it knows the credential. */
  isServer(serverFinal: Uint8Array): boolean {
    const [signature = ''] = attributes(textOf(serverFinal), ['v']);
    const shown = base64(signature);
    const expected = this.#serverSignature;
    return expected !== undefined && shown.length === expected.length && timingSafeEqual(shown, expected);
  }
}

export interface ScramClientFirst {
  readonly user: string;
  readonly nonce: string;
  readonly bare: string;
}

/** Throws `ScramError`. Rejects clients that require channel binding or request an authorization identity. */
export function parseClientFirst(message: Uint8Array): ScramClientFirst {
  const text = textOf(message);
  if (!text.startsWith(GS2_HEADER) && !text.startsWith('y,,'))
    throw new ScramError('the GS2 header must be "n,,"');
  const bare = text.slice(GS2_HEADER.length);
  const [name = '', nonce = ''] = attributes(bare, ['n', 'r']);
  if (!isNonce(nonce)) throw new ScramError('the nonce is invalid');
  const user = unescapeName(name);
  if (user === '') throw new ScramError('the user name is empty');
  return { user, nonce, bare };
}

export function serverFirstMessage(
  nonce: string,
  { salt, iterations }: Pick<ScramKeys, 'salt' | 'iterations'>,
): string {
  return `r=${nonce},s=${Buffer.from(salt).toString('base64')},i=${iterations}`;
}

/** The keys against which a server checks a proof. */
export type ScramVerifier = Pick<ScramKeys, 'storedKey' | 'serverKey'>;

export interface ScramServerExchange<Verifier extends ScramVerifier = ScramVerifier> {
  readonly mechanism: ScramMechanism;
  readonly clientFirstBare: string;
  readonly serverFirst: string;
  /** The client's nonce followed by the server's. */
  readonly nonce: string;
  /**
   * One verifier for each accepted password, at least one. All of them have the salt and iteration count of
   * `serverFirst`.
   */
  readonly verifiers: readonly Verifier[];
}

export interface VerifiedScramExchange<Verifier> {
  /** The verifier of the password that the client used. */
  readonly verifier: Verifier;
  readonly serverFinal: Buffer;
}

/**
 * Returns undefined if the client does not know any of the passwords. All verifiers are always checked, even
 * after a match, so that the response time depends only on their number. Throws `ScramError`.
 */
export function finishScramExchange<Verifier extends ScramVerifier>(
  exchange: ScramServerExchange<Verifier>,
  message: Uint8Array,
): VerifiedScramExchange<Verifier> | undefined {
  const { mechanism, clientFirstBare, serverFirst, nonce, verifiers } = exchange;
  const text = textOf(message);
  const [binding = '', theirs = '', proofText = ''] = attributes(text, ['c', 'r', 'p']);
  const proof = base64(proofText);
  // `y,,` in base64: the client supports channel binding and assumes that the server does not, which is
  // correct.
  const isBound = binding === CHANNEL_BINDING || binding === 'eSws';
  // librdkafka before 2.6.1, and so kcat in Debian 12, prepends its own nonce to the combined nonce.
  // Accepting this is safe, because the proof still covers both the client's and the server's nonce.
  const [, own = ''] = attributes(clientFirstBare, ['n', 'r']);
  const isSame = theirs === nonce || theirs === own + nonce;
  if (!isBound || !isSame || proof.length !== scramKeyBytes[mechanism])
    throw new ScramError('the final message does not match the exchange');
  const authMessage = `${clientFirstBare},${serverFirst},c=${binding},r=${theirs}`;
  const proved = verifiers.filter(({ storedKey }) => {
    const clientKey = xor(proof, hmac(mechanism, storedKey, authMessage));
    return timingSafeEqual(digest(mechanism, clientKey), storedKey);
  });
  const verifier = proved[0] ?? verifiers[0]!;
  // The client verifies the signature with its own password, so the server key must belong to the same
  // password.
  const signature = hmac(mechanism, verifier.serverKey, authMessage);
  const serverFinal = Buffer.from(`v=${signature.toString('base64')}`);
  return proved.length === 0 ? undefined : { verifier, serverFinal };
}
