// The object store of a broker. Nodes without one do not load its code.

import { nodeRole, type BrokerConfig } from '@tidemark/config';
import type { Cipher } from '@tidemark/core';
import { StartupError } from '@tidemark/node';
import { MeteredObjectStore } from '../metrics/metered-object-store.ts';
import { secretCipher } from '../security/secret-cipher.ts';

/** Returns the cipher for backups, or undefined if `remote.backup.secret` is not set. */
export function backupCipherOf(config: BrokerConfig): Cipher | undefined {
  const secret = config.get('remote.backup.secret');
  return secret === '' ? undefined : secretCipher(secret);
}

/**
 * Sends no request, so a broker also starts while its store is down. The store holds no resources until its
 * first call.
 */
export async function brokerObjectStore(
  config: BrokerConfig,
  environment: NodeJS.ProcessEnv = {},
): Promise<MeteredObjectStore | undefined> {
  if (!config.get('remote.log.storage.system.enable') || !nodeRole(config).isBroker) return undefined;
  const { openObjectStore } = await import('@tidemark/object-store');
  try {
    return new MeteredObjectStore(await openObjectStore(config, environment));
  } catch (cause) {
    throw new StartupError(
      `the object store ${config.get('remote.log.storage.url')} cannot be used: ${(cause as Error).message}`,
      'correct the remote.log.storage settings or the AWS_ variables (docs/operations/tiered-storage.md#connect-a-store)',
      { cause },
    );
  }
}
