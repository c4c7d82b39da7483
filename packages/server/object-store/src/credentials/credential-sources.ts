// The sources of credentials, in the order of AWS's SDKs. The environment selects one. There is no fallback
// if it fails, because the broker would then act under another identity. Token files are read for each load,
// because Kubernetes rotates them.

import { readFile } from 'node:fs/promises';
import type { AwsEnvironment } from '../aws-environment.ts';
import { isSuccess, type HttpResponse } from '../http-client.ts';
import { StoreFailure } from '../store-failure.ts';
import { textAt, xmlRoot } from '../xml.ts';
import { withoutSecrets, type Credentials, type CredentialSource } from './credentials.ts';

const ECS_AGENT = 'http://169.254.170.2';
const INSTANCE_METADATA = 'http://169.254.169.254';
/**
 * Hosts from which container credentials may be fetched over plain HTTP: loopback, and the credential agents
 * of ECS and EKS.
 */
const LOCAL_HOST = /^(localhost|127(\.\d+){3}|\[::1\]|169\.254\.170\.23?|\[fd00:ec2::23\])$/;
const SET_KEYS = 'set remote.log.storage.s3.access.key.id and remote.log.storage.s3.secret.access.key';

export function staticSource(name: string, credentials: Credentials): CredentialSource {
  return { name, remedy: SET_KEYS, load: () => Promise.resolve(credentials) };
}

/** Throws if the variables are incomplete or invalid. */
export function environmentSource(environment: AwsEnvironment, region: string): CredentialSource {
  return (
    keys(environment) ?? webIdentity(environment, region) ?? container(environment) ?? instance(environment)
  );
}

function keys(environment: AwsEnvironment): CredentialSource | undefined {
  const accessKeyId = environment.get('AWS_ACCESS_KEY_ID');
  const secretAccessKey = environment.get('AWS_SECRET_ACCESS_KEY');
  if (accessKeyId === undefined && secretAccessKey === undefined) return undefined;
  if (accessKeyId === undefined || secretAccessKey === undefined)
    throw new Error('only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set');
  const sessionToken = environment.get('AWS_SESSION_TOKEN');
  return staticSource('AWS_ACCESS_KEY_ID', {
    accessKeyId,
    secretAccessKey,
    ...(sessionToken !== undefined && { sessionToken }),
  });
}

function webIdentity(environment: AwsEnvironment, region: string): CredentialSource | undefined {
  const tokenFile = environment.get('AWS_WEB_IDENTITY_TOKEN_FILE');
  if (tokenFile === undefined) return undefined;
  const role = environment.get('AWS_ROLE_ARN');
  if (role === undefined) throw new Error('AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not');
  const url = environment.endpoint('sts', region);
  return {
    name: `the web identity for ${role}`,
    remedy: 'check that the trust policy of the role allows this service account',
    load: async (send) => {
      const token = await readToken(tokenFile);
      const form = new URLSearchParams({
        Action: 'AssumeRoleWithWebIdentity',
        Version: '2011-06-15',
        RoleArn: role,
        RoleSessionName: environment.get('AWS_ROLE_SESSION_NAME') ?? 'tidemark',
        WebIdentityToken: token,
      });
      const headers = { 'content-type': 'application/x-www-form-urlencoded' };
      const response = await send({ method: 'POST', url, headers, body: [Buffer.from(form.toString())] });
      const root = xmlRoot(bodyOf(response, token));
      return temporary(
        (name) => textAt(root, 'AssumeRoleWithWebIdentityResult', 'Credentials', name),
        'SessionToken',
      );
    },
  };
}

function container(environment: AwsEnvironment): CredentialSource | undefined {
  const path = environment.get('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI');
  const url =
    path === undefined ? environment.url('AWS_CONTAINER_CREDENTIALS_FULL_URI') : new URL(path, ECS_AGENT);
  if (url === undefined) return undefined;
  if (url.protocol === 'http:' && !LOCAL_HOST.test(url.hostname))
    throw new Error(`AWS_CONTAINER_CREDENTIALS_FULL_URI must use HTTPS for the host ${url.hostname}`);
  const tokenFile = environment.get('AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE');
  return {
    name: 'the container endpoint',
    remedy: 'check the pod identity association or the task role',
    load: async (send) => {
      const token =
        tokenFile === undefined
          ? environment.get('AWS_CONTAINER_AUTHORIZATION_TOKEN')
          : await readToken(tokenFile);
      const headers = token === undefined ? {} : { authorization: token };
      return fromJson(bodyOf(await send({ method: 'GET', url, headers }), token));
    },
  };
}

function instance(environment: AwsEnvironment): CredentialSource {
  if (environment.get('AWS_EC2_METADATA_DISABLED')?.toLowerCase() === 'true')
    throw new Error('no credentials are set, and AWS_EC2_METADATA_DISABLED is true');
  const service = environment.url('AWS_EC2_METADATA_SERVICE_ENDPOINT') ?? INSTANCE_METADATA;
  return {
    name: 'the instance metadata service',
    remedy: `${SET_KEYS}; on EC2, attach a role, and allow 2 hops for metadata if the broker runs in a container`,
    load: async (send) => {
      const session = await send({
        method: 'PUT',
        url: new URL('/latest/api/token', service),
        headers: { 'x-aws-ec2-metadata-token-ttl-seconds': '60' },
        body: [],
      });
      const token = bodyOf(session).toString();
      const read = async (role: string): Promise<Buffer> => {
        const url = new URL(`/latest/meta-data/iam/security-credentials/${role}`, service);
        return bodyOf(
          await send({ method: 'GET', url, headers: { 'x-aws-ec2-metadata-token': token } }),
          token,
        );
      };
      return fromJson(await read((await read('')).toString().trim()));
    },
  };
}

const readToken = async (path: string): Promise<string> => (await readFile(path, 'utf8')).trim();

function bodyOf({ status, body }: HttpResponse, token?: string): Buffer {
  if (isSuccess(status)) return body;
  const root = xmlRoot(body);
  const code = textAt(root, 'Error', 'Code');
  const reason = code === '' ? '' : ` ${code}: ${textAt(root, 'Error', 'Message')}`;
  const isRetriable =
    status >= 500 || status === 429 || ['Throttling', 'IDPCommunicationError'].includes(code);
  throw new StoreFailure(
    isRetriable ? 'unavailable' : 'rejected',
    `status ${status}${withoutSecrets(reason, [token])}`,
  );
}

function fromJson(body: Buffer): Credentials {
  let fields: Record<string, unknown> | null;
  try {
    fields = JSON.parse(body.toString()) as typeof fields;
  } catch {
    // The parser's message quotes the text, which may have secrets.
    throw new Error('the response is not JSON');
  }
  return temporary((name) => fields?.[name], 'Token');
}

function temporary(field: (name: string) => unknown, tokenName: string): Credentials {
  const text = (name: string): string => {
    const value = field(name);
    if (typeof value !== 'string' || value === '') throw new Error(`the response has no ${name}`);
    return value;
  };
  const expiresAtMs = Date.parse(text('Expiration'));
  if (Number.isNaN(expiresAtMs)) throw new Error('the response has an invalid Expiration');
  return {
    accessKeyId: text('AccessKeyId'),
    secretAccessKey: text('SecretAccessKey'),
    sessionToken: text(tokenName),
    expiresAtMs,
  };
}
