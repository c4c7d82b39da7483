// Opens a listener's TLS certificates according to its configuration.

import { isTls, listenerConfig, listenerProtocol, type BrokerConfig } from '@tidemark/config';
import { TlsMaterialError, type TlsFiles } from '@tidemark/net';
import { StartupError } from '@tidemark/node';
import { ReloadingTls, type ReloadingTlsOptions } from './reloading-tls.ts';

/** How often a listener checks whether its certificate files were replaced. */
const RELOAD_INTERVAL_MS = 5_000;

function filesOf(config: BrokerConfig, listener: string): TlsFiles {
  return {
    keystore: listenerConfig(config, listener, 'ssl.keystore.location'),
    key: listenerConfig(config, listener, 'ssl.keystore.key.location'),
    keyPassword: listenerConfig(config, listener, 'ssl.key.password'),
    truststore: listenerConfig(config, listener, 'ssl.truststore.location'),
    versions: listenerConfig(config, listener, 'ssl.enabled.protocols'),
  };
}

/** Returns undefined if the listener does not use TLS. Throws `StartupError` if the files cannot be used. */
export function openListenerTls(
  config: BrokerConfig,
  rest: Omit<ReloadingTlsOptions, 'files' | 'intervalMs'>,
): ReloadingTls | undefined {
  if (!isTls(listenerProtocol(config, rest.listener))) return undefined;
  try {
    return new ReloadingTls({
      ...rest,
      files: filesOf(config, rest.listener),
      intervalMs: RELOAD_INTERVAL_MS,
    });
  } catch (thrown) {
    if (!(thrown instanceof TlsMaterialError)) throw thrown;
    throw new StartupError(
      `${rest.listener} has no usable TLS certificates: ${thrown.message}`,
      'set readable PEM files in ssl.keystore.location, ssl.keystore.key.location and ssl.truststore.location',
      { cause: thrown },
    );
  }
}
