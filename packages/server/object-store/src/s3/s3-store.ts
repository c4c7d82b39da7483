// An ObjectStore in a bucket of Amazon S3 or a compatible store. The signature covers Content-MD5 instead of
// the payload, which saves a second pass over each object.

import { stringify } from 'node:querystring';
import aws4 from 'aws4';
import { VERSION, type ObjectPage, type ObjectStore } from '@tidemark/core';
import { CredentialCache } from '../credentials/credential-cache.ts';
import type { CredentialSource } from '../credentials/credentials.ts';
import type { Call } from '../deadlines.ts';
import { HttpClient, isSuccess, type HttpRequest, type HttpResponse } from '../http-client.ts';
import { MAX_PAGE_ENTRIES, StoreCalls } from '../store-calls.ts';
import { StoreFailure } from '../store-failure.ts';
import { Md5Thread } from './md5-thread.ts';
import { s3Failure } from './s3-errors.ts';
import { parseListing } from './s3-listing.ts';

export interface S3Options {
  /** URL of the bucket, with the bucket's name in the host or the path, and without a trailing `/`. */
  readonly bucketUrl: string;
  /** Prefix of all keys in the bucket. It is empty or ends with `/`. */
  readonly prefix: string;
  readonly region: string;
  readonly credentials: CredentialSource;
  /** PEM certificates of private CAs. */
  readonly authorities: string | undefined;
  readonly timeoutMs: number;
  /** Maximum number of entries in one page of a listing. Default: 1,000. */
  readonly pageEntries?: number;
}

/**
 * Size limit of a listing response. Each entry is allowed 1 KiB for the key, which is the maximum, and 1 KiB
 * for its attributes.
 */
const MAX_LISTING_BYTES = MAX_PAGE_ENTRIES * 2_048;

export class S3Store implements ObjectStore {
  readonly #options: S3Options;
  readonly #calls: StoreCalls;
  readonly #http: HttpClient;
  readonly #credentials: CredentialCache;
  readonly #md5 = new Md5Thread();

  constructor(options: S3Options) {
    this.#options = options;
    this.#calls = new StoreCalls(options.bucketUrl, options.timeoutMs);
    this.#http = new HttpClient(options.authorities);
    this.#credentials = new CredentialCache(options.credentials);
  }

  put(key: string, body: readonly Uint8Array[]): Promise<void> {
    return this.#calls.run('put', key, async (call) => {
      const headers = {
        'Content-MD5': await this.#md5.digest(body, call.signal),
        'Content-Type': 'application/octet-stream',
      };
      const response = await this.#send({ method: 'PUT', url: this.#urlOf(key), headers, body }, call);
      // Check that the response really comes from an S3 API. Some web servers respond with 200 to any
      // request, and the caller would then delete its only copy of the data.
      if (response.headers.etag === undefined || response.body.includes('<html'))
        throw new StoreFailure(
          'rejected',
          'the response does not confirm the object; check that remote.log.storage.s3.endpoint is an S3 API',
        );
    });
  }

  get(key: string, position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return this.#calls.run('get', key, async (call) => {
      const range = `${position}-${position + length - 1}`;
      const { headers, body } = await this.#send(
        {
          method: 'GET',
          url: this.#urlOf(key),
          headers: { Range: `bytes=${range}` },
          maxResponseBytes: length,
          into,
        },
        call,
      );
      // The range is verified by Content-Range and length instead of status 206, because some stores send a
      // range with status 200.
      const start = Number(/^bytes (\d+)-/.exec(headers['content-range'] ?? '')?.[1] ?? 0);
      if (start !== position || body.length !== length)
        throw new Error(
          `the store returned ${body.length} bytes from position ${start} for the range ${range}`,
        );
      return into ?? new Uint8Array(body.buffer, 0, length);
    });
  }

  list(folder: string, next?: string): Promise<ObjectPage> {
    return this.#calls.run('list', folder, async (call) => {
      const { bucketUrl, prefix, pageEntries = MAX_PAGE_ENTRIES } = this.#options;
      const query = stringify({
        'list-type': 2,
        delimiter: '/',
        prefix: prefix + folder,
        'max-keys': pageEntries,
        ...(next !== undefined && { 'continuation-token': next }),
      });
      const url = new URL(`${bucketUrl}?${query}`);
      const { body } = await this.#send({ method: 'GET', url, maxResponseBytes: MAX_LISTING_BYTES }, call);
      return parseListing(body, prefix, folder);
    });
  }

  delete(key: string): Promise<void> {
    return this.#calls.run('delete', key, async (call) => {
      try {
        await this.#send({ method: 'DELETE', url: this.#urlOf(key) }, call);
      } catch (error) {
        if (StoreFailure.from(error).code !== 'not_found') throw error;
      }
    });
  }

  close(): void {
    this.#calls.close();
    this.#credentials.close();
    this.#http.close();
    this.#md5.stop();
  }

  #urlOf(key: string): URL {
    const { bucketUrl, prefix } = this.#options;
    return new URL(`${bucketUrl}/${(prefix + key).split('/').map(encodeURIComponent).join('/')}`);
  }

  /** Rejects unless the status is 2xx. */
  async #send(request: HttpRequest, call: Call): Promise<HttpResponse> {
    const { bucketUrl, region, credentials: source } = this.#options;
    const { method, url } = request;
    const credentials = await this.#credentials.get();
    const unsigned = { ...request.headers, 'X-Amz-Content-Sha256': 'UNSIGNED-PAYLOAD' };
    const signed = aws4.sign(
      { service: 's3', region, method, host: url.host, path: url.pathname + url.search, headers: unsigned },
      credentials,
    );
    const headers = { ...signed.headers, 'User-Agent': `tidemark/${VERSION}` };
    const response = await this.#http.send({ ...request, headers }, call);
    if (isSuccess(response.status)) return response;
    // Temporary credentials can be revoked before they expire.
    if (response.status === 400 || response.status === 403) this.#credentials.refreshSoon();
    throw s3Failure(response, { bucketUrl, region, credentials, source: source.name });
  }
}
