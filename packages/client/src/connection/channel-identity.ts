// Builds TLS and SASL credentials from the client's settings. Files are read at startup, so that a missing file fails at once, and again
// for each connection, so that renewed certificates take effect without a restart.
import { isSasl, isTls, saslLogin, type ClientConfig } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { tlsCredentials, type ChannelOptions } from '@tidemark/grpc';
import { TlsMaterialError, readTlsMaterial, type TlsFiles, type TlsMaterial } from '@tidemark/net';

/** Returns the client id, login and credentials to present to brokers. */
export function channelIdentity(
  config: ClientConfig,
): Pick<ChannelOptions, 'clientId' | 'login' | 'credentials'> {
  const clientId = config.get('client.id');
  return {
    ...channelCredentials(config),
    ...(clientId === '' ? {} : { clientId }),
    ...(isSasl(config.get('security.protocol'))
      ? { login: { mechanism: config.get('sasl.mechanism'), ...saslLogin(config as never) } }
      : {}),
  };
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
      // The file may be in the middle of a replacement. Continue with the previous material; the broker rejects it if it has expired.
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
