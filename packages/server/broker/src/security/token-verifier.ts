// Verifies the JWTs of OAUTHBEARER clients with the identity provider's public keys. The same rules apply to
// all protocols.

import { fileURLToPath } from 'node:url';
import type { Logger } from 'pino';
import { userPrincipal, type BrokerConfig } from '@tidemark/config';
import { StartupError } from '@tidemark/node';
import { JwksFile, JwksFileError } from './jwks-file.ts';

interface VerifiedToken {
  readonly principal: string;
  /** How much longer the token is accepted, in ms. */
  readonly lifetimeMs: number;
}

interface InvalidToken {
  /**
   * Why the token was rejected. The text may be shown to the client, which already knows the content of its
   * own token.
   */
  readonly cause: string;
}

/** `nowMs` is the wall time. */
export type TokenVerifier = (token: string, nowMs: number) => Promise<VerifiedToken | InvalidToken>;

/**
 * The accepted signatures. All of them are asymmetric. `none` and HMAC must never be in this list: the file
 * with the keys is public, so anyone could sign a token with its content.
 */
const ALGORITHMS = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
];
/** Identity providers put groups and roles into tokens, but rarely more than some KiB. */
const MAX_TOKEN_LENGTH = 64 * 1024;

/** Returns undefined if OAUTHBEARER is not enabled. Throws `StartupError` if the keys cannot be read. */
export async function openTokenVerifier(
  config: BrokerConfig,
  log: Logger,
): Promise<TokenVerifier | undefined> {
  if (!config.get('sasl.enabled.mechanisms').includes('OAUTHBEARER')) return undefined;
  // Only loaded if needed, because it takes a noticeable part of the start.
  const { createLocalJWKSet, errors, jwtVerify } = await import('jose');
  const file = openFile(config, { parse: createLocalJWKSet, log });
  const userClaim = config.get('sasl.oauthbearer.sub.claim.name');
  const skewSeconds = config.get('sasl.oauthbearer.clock.skew.seconds');
  const audience = [...config.get('sasl.oauthbearer.expected.audience')];
  const issuer = config.get('sasl.oauthbearer.expected.issuer');
  const rules = {
    algorithms: ALGORITHMS,
    clockTolerance: skewSeconds,
    requiredClaims: ['exp', userClaim],
    ...(audience.length > 0 && { audience }),
    ...(issuer !== '' && { issuer }),
  };
  return async (token, nowMs) => {
    if (token.length > MAX_TOKEN_LENGTH) {
      return { cause: `the token has ${token.length} characters, and the limit is ${MAX_TOKEN_LENGTH}` };
    }
    try {
      const { payload } = await jwtVerify(token, file.keys, { ...rules, currentDate: new Date(nowMs) });
      const user = payload[userClaim];
      if (typeof user !== 'string' || user === '') return { cause: `"${userClaim}" claim is not a name` };
      const lifetimeMs = (payload.exp! + skewSeconds) * 1000 - nowMs;
      return { principal: userPrincipal(user), lifetimeMs };
    } catch (thrown) {
      if (!(thrown instanceof errors.JOSEError)) throw thrown;
      return { cause: thrown.message };
    }
  };
}

function openFile(
  config: BrokerConfig,
  rest: Omit<ConstructorParameters<typeof JwksFile>[0], 'path'>,
): JwksFile {
  const url = config.get('sasl.oauthbearer.jwks.endpoint.url');
  try {
    return new JwksFile({ ...rest, path: fileURLToPath(url) });
  } catch (thrown) {
    if (!(thrown instanceof JwksFileError)) throw thrown;
    throw new StartupError(
      `OAUTHBEARER has no usable keys: ${thrown.message}`,
      'set sasl.oauthbearer.jwks.endpoint.url to the file:/// URL of a readable JSON Web Key Set',
      { cause: thrown },
    );
  }
}
