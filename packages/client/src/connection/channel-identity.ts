// Builds TLS and SASL credentials from the client's settings. Files are read at startup, so that a missing
// file fails at once, and again for each connection, so that renewed certificates take effect without a
// restart.
import { readFileSync } from 'node:fs';
import { isSasl, isTls, saslLogin, type ClientConfig } from '@tidemark/config';
import { TidemarkError, type Clock } from '@tidemark/core';
import { BearerTokens, tlsCredentials, type ChannelOptions, type TokenProvider } from '@tidemark/grpc';
import { TlsMaterialError, readTlsMaterial, type TlsFiles, type TlsMaterial } from '@tidemark/net';

/** Returns the client id, login and credentials to present to brokers. */
export function channelIdentity(
  config: ClientConfig,
  clock: Clock,
  tokenProvider: TokenProvider | undefined,
): Pick<ChannelOptions, 'clientId' | 'login' | 'credentials'> {
  const clientId = config.get('client.id');
  return {
    ...channelCredentials(config),
    ...(clientId === '' ? {} : { clientId }),
    ...channelLogin(config, clock, tokenProvider),
  };
}

function channelLogin(
  config: ClientConfig,
  clock: Clock,
  tokenProvider: TokenProvider | undefined,
): Pick<ChannelOptions, 'login'> {
  if (tokenProvider !== undefined && typeof tokenProvider !== 'function') {
    throw new TidemarkError(
      'INVALID_CONFIG',
      'tokenProvider is not a function; set sasl.oauthbearer.token for a fixed token',
    );
  }
  const mechanism = isSasl(config.get('security.protocol')) ? config.get('sasl.mechanism') : undefined;
  const token = config.get('sasl.oauthbearer.token');
  const file = config.get('sasl.oauthbearer.token.location');
  const providers = tokenProvider === undefined ? [] : [tokenProvider];
  if (token !== '') providers.push(() => token);
  if (file !== '') providers.push(openTokenFile(file));
  if (mechanism === 'OAUTHBEARER') {
    if (providers.length === 1) return { login: new BearerTokens(providers[0]!, clock) };
    const text = `OAUTHBEARER has ${providers.length} sources of a token; set one of tokenProvider, sasl.oauthbearer.token and sasl.oauthbearer.token.location`;
    throw new TidemarkError('INVALID_CONFIG', text);
  }
  if (providers.length > 0) {
    const text =
      'a token is set, but would not be sent; set security.protocol=SASL_SSL and sasl.mechanism=OAUTHBEARER';
    throw new TidemarkError('INVALID_CONFIG', text);
  }
  return mechanism === undefined ? {} : { login: { mechanism, ...saslLogin(config) } };
}

function openTokenFile(file: string): TokenProvider {
  const read = (): string => {
    const token = readFileSync(file, 'utf8');
    // The file may be in the middle of a replacement. Unlike an invalid token, this error is retried.
    if (token === '') throw new Error(`${file} is empty`);
    return token;
  };
  try {
    read();
  } catch (cause) {
    throw new TidemarkError(
      'INVALID_CONFIG',
      `sasl.oauthbearer.token.location: ${(cause as Error).message}`,
      { cause },
    );
  }
  return read;
}

function channelCredentials(config: ClientConfig): Pick<ChannelOptions, 'credentials'> {
  if (!isTls(config.get('security.protocol'))) return {};
  const files: TlsFiles = {
    keystore: config.get('ssl.keystore.location'),
    key: config.get('ssl.keystore.key.location'),
    keyPassword: config.get('ssl.key.password'),
    truststore: config.get('ssl.truststore.location'),
    versions: config.get('ssl.enabled.protocols'),
  };
  let known = readOrReject(files);
  const material = (): TlsMaterial => {
    try {
      known = readTlsMaterial(files);
    } catch (error) {
      // The file may be in the middle of a replacement. Continue with the previous material; the broker
      // rejects it if it has expired.
      if (!(error instanceof TlsMaterialError)) throw error;
    }
    return known;
  };
  const verifyHostname = config.get('ssl.endpoint.identification.algorithm') !== '';
  return { credentials: tlsCredentials({ material, verifyHostname }) };
}

function readOrReject(files: TlsFiles): TlsMaterial {
  try {
    return readTlsMaterial(files);
  } catch (error) {
    if (!(error instanceof TlsMaterialError)) throw error;
    throw new TidemarkError('INVALID_CONFIG', error.message, { cause: error });
  }
}
