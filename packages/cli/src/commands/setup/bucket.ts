// The bucket for backups, as the setup commands accept, check and write it. Its keys come only from the
// environment, and go only to the private files in `hosts/HOST/secrets`, which the compose file names.
import { createHash } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import {
  brokerConfigs,
  describeProblems,
  isLoopbackHost,
  resolveConfig,
  type BrokerConfig,
} from '@tidemark/config';
import type { CommandContext } from '../../command-context.ts';
import { CommandFailure, usageFailure } from '../../exit.ts';
import { confirm } from '../confirmation.ts';
import { readRequiredFile, readSecrets, secretsFolder, type Files } from './cluster-folder.ts';
import { SECRETS_MOUNT, type ComposeFile } from './compose-file.ts';

export interface BucketOptions {
  readonly bucketEndpoint?: string;
  readonly bucketRegion?: string;
  readonly bucketCa?: string;
  readonly skipBucketCheck?: boolean;
}

export interface Bucket {
  readonly url: string;
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  /** The path on this machine of a PEM file with the store's private authorities. */
  readonly caPath: string | undefined;
  /** Undefined if the nodes use the role of their hosts. */
  readonly keys: { readonly id: string; readonly secret: string } | undefined;
}

const URL_SETTING = 'remote.log.storage.url';
const S3 = 'remote.log.storage.s3';
const [KEY_ID_FILE, KEY_SECRET_FILE, CA_FILE] = ['bucket.key-id', 'bucket.key', 'bucket-ca.pem'] as const;
const CHECK_TIMEOUT_MS = 10_000;

/** Returns the bucket in the files of a host, or undefined if they have none. */
export function readBucket(folder: string, file: ComposeFile): Bucket | undefined {
  const url = file.find(URL_SETTING);
  if (url === undefined) return undefined;
  const { [KEY_ID_FILE]: id, [KEY_SECRET_FILE]: secret, [CA_FILE]: ca } = readSecrets(folder, file.host);
  return {
    url,
    endpoint: file.find(`${S3}.endpoint`),
    region: file.find(`${S3}.region`),
    caPath: ca === undefined ? undefined : join(folder, secretsFolder(file.host), CA_FILE),
    keys: id === undefined || secret === undefined ? undefined : { id, secret },
  };
}

/** Returns the checked bucket of a command line. The values of `current` apply to what it leaves out. */
export async function chooseBucket(
  context: CommandContext,
  url: string,
  options: BucketOptions,
  current?: Bucket,
): Promise<Bucket> {
  if (!url.startsWith('s3://'))
    throw usageFailure('the bucket is not an S3 URL', 'use s3://BUCKET or s3://BUCKET/PREFIX');
  const bucket = {
    url,
    endpoint: options.bucketEndpoint ?? current?.endpoint,
    region: options.bucketRegion ?? current?.region,
    caPath: options.bucketCa ?? current?.caPath,
    keys: readKeys(context) ?? current?.keys,
  };
  // The settings are validated even without a check, because a node would not start with invalid ones.
  brokerConfig(bucket);
  const { endpoint = '' } = bucket;
  if (endpoint !== current?.endpoint && URL.canParse(endpoint) && isLoopbackHost(new URL(endpoint).hostname))
    await confirm(context, `A node in a container cannot reach ${endpoint}. Use this endpoint anyway?`);
  if (options.skipBucketCheck === true) return bucket;
  if (bucket.keys === undefined) {
    throw usageFailure(
      'the bucket needs an access key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
      'export both, and name each with -e for `docker run`; to use the role of the hosts, add --skip-bucket-check',
    );
  }
  await tryBucket(bucket, 'check the keys, --bucket-endpoint, --bucket-region and --bucket-ca');
  return bucket;
}

function readKeys({ io: { environment } }: CommandContext): Bucket['keys'] {
  const read = (name: string): string => environment[name]?.trim() ?? '';
  const [id, secret] = [read('AWS_ACCESS_KEY_ID'), read('AWS_SECRET_ACCESS_KEY')];
  if (id === '' && secret === '') return undefined;
  if (id === '' || secret === '')
    throw usageFailure('only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set', 'export both');
  if (read('AWS_SESSION_TOKEN') === '') return { id, secret };
  throw usageFailure(
    'AWS_SESSION_TOKEN is set, so the access key would expire and the backups would stop',
    'create a permanent access key for the cluster, and unset AWS_SESSION_TOKEN',
  );
}

/** Throws with `remedy` unless this machine can use the bucket. `hasBackups` refers to `clusterId`. */
export async function tryBucket(
  bucket: Bucket,
  remedy: string,
  clusterId?: string,
): Promise<{ readonly hasBackups: boolean }> {
  const { checkBucket } = await import('@tidemark/broker');
  return checkBucket(brokerConfig(bucket, clusterId)).catch((cause: unknown) => {
    throw new CommandFailure(
      `${bucket.url} cannot be used, so no file was written: ${(cause as Error).message}`,
      {
        hint: `${remedy}; if only the hosts can reach the store, add --skip-bucket-check`,
        cause,
      },
    );
  });
}

const locationSettings = ({ url, endpoint, region }: Bucket) => ({
  [URL_SETTING]: url,
  [`${S3}.endpoint`]: endpoint,
  [`${S3}.region`]: region,
});

function brokerConfig(bucket: Bucket, clusterId = 'new-cluster'): BrokerConfig {
  const options = {
    ...locationSettings(bucket),
    [`${S3}.access.key.id`]: bucket.keys?.id,
    [`${S3}.secret.access.key`]: bucket.keys?.secret,
    [`${S3}.ssl.truststore.location`]: bucket.caPath,
    'remote.log.storage.request.timeout.ms': CHECK_TIMEOUT_MS,
    'cluster.id': clusterId,
  };
  const resolved = resolveConfig(brokerConfigs, { options });
  if (resolved.ok) return resolved.config;
  throw usageFailure(describeProblems(resolved.problems));
}

/** Writes the bucket's settings into `file`, and returns the host's `secrets` with those of the bucket. */
export function applyBucket(bucket: Bucket, file: ComposeFile, secrets: Files): Files {
  const { keys, caPath } = bucket;
  const ca = caPath && readRequiredFile(dirname(caPath), basename(caPath), 'correct --bucket-ca');
  const updated = new Map(Object.entries(secrets));
  for (const [setting, value] of Object.entries(locationSettings(bucket))) file.set(setting, value);
  for (const [setting, name, text] of [
    [`${S3}.access.key.id.file`, KEY_ID_FILE, keys?.id],
    [`${S3}.secret.access.key.file`, KEY_SECRET_FILE, keys?.secret],
    [`${S3}.ssl.truststore.location`, CA_FILE, ca],
  ] as const) {
    file.set(setting, text === undefined ? undefined : `${SECRETS_MOUNT}/${name}`);
    if (text === undefined) updated.delete(name);
    else updated.set(name, text);
  }
  // A node would refuse to start with both a file and a key that the operator has written by hand.
  if (keys !== undefined)
    for (const key of ['access.key.id', 'secret.access.key']) file.set(`${S3}.${key}`, undefined);
  // The digest includes the random secret of the backups, so it does not help to guess a weak key.
  const digest = createHash('sha256').update(JSON.stringify([...updated.values()].sort()));
  file.setSecretsVersion(digest.digest('hex').slice(0, 12));
  return Object.fromEntries(updated);
}
