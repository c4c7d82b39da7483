// Classifies the error responses of S3, and adds the operator's next step.

import { withoutSecrets, type Credentials } from '../credentials/credentials.ts';
import type { HttpResponse } from '../http-client.ts';
import { StoreFailure } from '../store-failure.ts';
import { textAt, xmlRoot } from '../xml.ts';

export interface SignedFor {
  readonly bucketUrl: string;
  readonly region: string;
  readonly credentials: Credentials;
  /** The name of the credentials' source. */
  readonly source: string;
}

const RETRIABLE_STATUSES = [408, 409, 416, 429, 499];
/**
 * S3 error codes after which a retry can succeed. InvalidDigest is included because Garage, an S3-compatible
 * store, uses it for a damaged body.
 */
const RETRIABLE_CODES = [
  'RequestTimeout',
  'BadDigest',
  'InvalidDigest',
  'IncompleteBody',
  'SlowDown',
  'KMS.ThrottlingException',
];
const TOKEN_CODES = ['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired'];
/** The largest difference between the clocks of client and server that Amazon S3 accepts. */
const MAX_SKEW_MS = 900_000;

export function s3Failure(response: HttpResponse, signed: SignedFor): StoreFailure {
  const { status } = response;
  const { accessKeyId, secretAccessKey, sessionToken, expiration } = signed.credentials;
  const error = xmlRoot(response.body);
  const code = textAt(error, 'Code');
  const reason = code === '' ? '' : ` ${code} (${textAt(error, 'Message')})`;
  const cause = `${signed.bucketUrl} responded with ${status}${withoutSecrets(reason, [sessionToken, secretAccessKey, accessKeyId])}`;
  // Only NoSuchKey proves that the object is missing. Any other 404 may come from a proxy or a wrong
  // endpoint.
  if (status === 404 && code === 'NoSuchKey') return new StoreFailure('not_found', cause);
  const isRetriable =
    (status >= 500 && status !== 501) ||
    RETRIABLE_STATUSES.includes(status) ||
    RETRIABLE_CODES.includes(code) ||
    (TOKEN_CODES.includes(code) && expiration !== undefined);
  if (isRetriable) return new StoreFailure('unavailable', cause);
  return new StoreFailure('rejected', `${cause}; ${remedy(response, code, textAt(error, 'Region'), signed)}`);
}

function remedy(
  { status, headers }: HttpResponse,
  code: string,
  namedRegion: string,
  { region, source }: SignedFor,
): string {
  if (code === 'NoSuchBucket') return 'create the bucket, or correct remote.log.storage.url';
  if (code === 'RequestTimeTooSkewed' || Math.abs(Date.parse(headers.date ?? '') - Date.now()) > MAX_SKEW_MS)
    return `synchronize the clocks: this broker has ${new Date().toUTCString()}, and the store ${headers.date ?? 'another time'}`;
  const expected = String(headers['x-amz-bucket-region'] ?? namedRegion);
  if (expected !== '' && expected !== region)
    return `set remote.log.storage.s3.region to ${expected} instead of ${region}`;
  if (['InvalidAccessKeyId', 'SignatureDoesNotMatch', ...TOKEN_CODES].includes(code))
    return `check the access key and its secret (from ${source})`;
  if (status === 401 || status === 403)
    return `check that the credentials (from ${source}) are valid and allow s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket`;
  return `check remote.log.storage.s3.endpoint, .region (${region}) and .path.style`;
}
