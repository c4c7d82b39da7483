// Combines the broker settings with the `AWS_*` variables. Settings take precedence.

import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import type { BrokerConfig } from '@tidemark/config';
import { AwsEnvironment } from '../aws-environment.ts';
import { environmentSource, staticSource } from '../credentials/credential-sources.ts';
import type { S3Options } from './s3-store.ts';

export async function s3Options(config: BrokerConfig, variables: NodeJS.ProcessEnv): Promise<S3Options> {
  const environment = new AwsEnvironment(variables);
  const setting = (
    name: 'endpoint' | 'region' | 'access.key.id' | 'ssl.truststore.location',
  ): string | undefined => {
    const value = config.get(`remote.log.storage.s3.${name}`);
    return value === '' ? undefined : value;
  };
  const [, bucket, ...folders] = config
    .get('remote.log.storage.url')
    .split('/')
    .filter((name) => name !== '');
  const ownRegion = environment.get('AWS_REGION', 'AWS_DEFAULT_REGION');
  const region = setting('region') ?? ownRegion ?? 'us-east-1';
  const endpoint = new URL(setting('endpoint') ?? environment.s3Endpoint(region));
  const accessKeyId = setting('access.key.id');
  const secretAccessKey = config.get('remote.log.storage.s3.secret.access.key').trim();
  const trustStore = setting('ssl.truststore.location') ?? environment.get('AWS_CA_BUNDLE');
  const authorities = trustStore === undefined ? undefined : await readAuthorities(trustStore);
  return {
    bucketUrl: bucketUrl(endpoint, bucket!, config.get('remote.log.storage.s3.path.style')),
    prefix: folders.map((name) => `${name}/`).join(''),
    region,
    credentials:
      accessKeyId === undefined
        ? environmentSource(environment, ownRegion ?? region, authorities)
        : staticSource('remote.log.storage.s3.access.key.id', {
            accessKeyId: accessKeyId.trim(),
            secretAccessKey,
          }),
    authorities,
    timeoutMs: config.get('remote.log.storage.request.timeout.ms'),
  };
}

function bucketUrl({ protocol, host, hostname, pathname }: URL, bucket: string, pathStyle: string): string {
  // By default, the bucket goes into the host name only on Amazon, and only if its name has no dots, which
  // Amazon's wildcard certificates do not cover. Other stores often have no DNS names for buckets.
  const prefersHost = /\.amazonaws\.com(\.cn)?$/.test(hostname) && /^[a-z\d-]+$/.test(bucket);
  const isAddress = isIP(hostname) !== 0 || hostname.startsWith('[');
  const isInHost = pathStyle === 'auto' ? prefersHost : pathStyle === 'false' && !isAddress;
  const path = pathname.replace(/\/$/, '');
  return isInHost ? `${protocol}//${bucket}.${host}${path}` : `${protocol}//${host}${path}/${bucket}`;
}

async function readAuthorities(path: string): Promise<string> {
  const text = await readFile(path, 'utf8');
  if (!text.includes('-----BEGIN CERTIFICATE-----')) throw new Error(`${path} contains no PEM certificate`);
  return text;
}
