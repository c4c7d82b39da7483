// Creates the adapter that the settings select.

import { fileURLToPath } from 'node:url';
import type { BrokerConfig } from '@tidemark/config';
import type { ObjectStore } from '@tidemark/core';
import { FolderStore } from './folder/folder-store.ts';

/**
 * `remote.log.storage.url` must be set. `environment` has the `AWS_*` variables. If neither has keys, the AWS
 * SDK finds a role, and reads `process.env` for that. Sends no request, and rejects only if a variable or the
 * trust store is invalid.
 */
export async function openObjectStore(
  config: BrokerConfig,
  environment: NodeJS.ProcessEnv,
): Promise<ObjectStore> {
  const url = config.get('remote.log.storage.url');
  if (url.startsWith('file:')) {
    const timeoutMs = config.get('remote.log.storage.request.timeout.ms');
    return new FolderStore({ root: fileURLToPath(url), timeoutMs });
  }
  const { s3Options } = await import('./s3/s3-options.ts');
  const { S3Store } = await import('./s3/s3-store.ts');
  return new S3Store(await s3Options(config, environment));
}
