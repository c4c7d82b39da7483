// The sources of credentials: fixed keys, or the provider chain of the AWS SDK for roles and profiles.

import { readFile } from 'node:fs/promises';
import { rootCertificates } from 'node:tls';
import type { AwsEnvironment } from '../aws-environment.ts';
import { StoreFailure } from '../store-failure.ts';
import { withoutSecrets, type Credentials, type CredentialSource } from './credentials.ts';

/** The SDK cannot abort its requests, so each needs its own timeout. A load can wait for two of them. */
const REQUEST_TIMEOUT_MS = 4_000;
const SET_KEYS = 'set remote.log.storage.s3.access.key.id and remote.log.storage.s3.secret.access.key';

export function staticSource(name: string, credentials: Credentials): CredentialSource {
  return { name, remedy: SET_KEYS, load: () => Promise.resolve(credentials) };
}

/**
 * Throws if the variables are incomplete, because the SDK would silently continue with another identity.
 * `region` and the PEM certificates in `authorities` apply to STS.
 */
export function environmentSource(
  environment: AwsEnvironment,
  region: string,
  authorities: string | undefined,
): CredentialSource {
  const accessKeyId = environment.get('AWS_ACCESS_KEY_ID');
  const secretAccessKey = environment.get('AWS_SECRET_ACCESS_KEY');
  const sessionToken = environment.get('AWS_SESSION_TOKEN');
  if (accessKeyId !== undefined && secretAccessKey !== undefined)
    return staticSource('AWS_ACCESS_KEY_ID', {
      accessKeyId,
      secretAccessKey,
      ...(sessionToken !== undefined && { sessionToken }),
    });
  if ((accessKeyId ?? secretAccessKey) !== undefined)
    throw new Error('only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set');
  const tokenFile = environment.get('AWS_WEB_IDENTITY_TOKEN_FILE');
  if (tokenFile !== undefined && environment.get('AWS_ROLE_ARN') === undefined)
    throw new Error('AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not');
  return {
    name: 'the AWS role or profile',
    remedy: remedyFor(environment),
    load: async () => {
      const { defaultProvider } = await import('@aws-sdk/credential-provider-node');
      // Each load gets a new provider. The cache of a provider would hide a failed refresh behind expired
      // credentials, and one response that never ends would block it forever.
      const provider = defaultProvider({
        timeout: REQUEST_TIMEOUT_MS,
        maxRetries: 0,
        ec2MetadataV1Disabled: true,
        roleSessionName: environment.get('AWS_ROLE_SESSION_NAME') ?? 'tidemark',
        clientConfig: {
          region,
          maxAttempts: 1,
          requestHandler: {
            connectionTimeout: REQUEST_TIMEOUT_MS,
            socketTimeout: REQUEST_TIMEOUT_MS,
            httpAgent: { keepAlive: false },
            httpsAgent: { keepAlive: false, ca: authorities && [...rootCertificates, authorities] },
          },
        },
      });
      try {
        return await provider();
      } catch (error) {
        throw await loadFailure(error as Error, tokenFile);
      }
    },
  };
}

function remedyFor(environment: AwsEnvironment): string {
  if (environment.get('AWS_PROFILE') !== undefined) return 'check the profile that AWS_PROFILE names';
  if (environment.get('AWS_WEB_IDENTITY_TOKEN_FILE') !== undefined)
    return 'check that the trust policy of AWS_ROLE_ARN allows this service account';
  if (
    environment.get('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI', 'AWS_CONTAINER_CREDENTIALS_FULL_URI') !==
    undefined
  )
    return 'check the pod identity association and its agent, or the task role';
  return `${SET_KEYS}; on EC2, attach a role, and allow 2 hops for metadata if the broker runs in a container`;
}

async function loadFailure(error: Error & { $fault?: string }, tokenFile?: string): Promise<StoreFailure> {
  // The parser's message quotes the text, which may have secrets.
  if (error instanceof SyntaxError) return new StoreFailure('unavailable', 'the response is not JSON');
  const token = tokenFile && (await readFile(tokenFile, 'utf8')).trim();
  const isRefused = error.$fault === 'client' && !/^(Throttling|IDPCommunicationError)/.test(error.name);
  return new StoreFailure(isRefused ? 'rejected' : 'unavailable', withoutSecrets(String(error), [token]));
}
