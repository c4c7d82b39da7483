// Generates random requests for the HTTP API. Most are close to valid ones, so that they pass the first
// checks. The same seed produces the same requests.

import { deflateSync, gzipSync } from 'node:zlib';
import { isPublicPath, methodSchemas } from '@tidemark/grpc';
import { SeededPrng } from '../../../../state-machines/raft/test/seeded-prng.ts';
import { ROUTES } from '../../../http/src/routes/router.ts';
import { RandomRequest, requestTypeOf } from '../random-request.ts';

/** The short paths use these two. Connect's calls use other names, so that they delete no evidence. */
export const TOPIC = 'written';
const QUEUE = 'added';

/**
 * A marker has its number twice, so damage is very unlikely to turn it into that of another write. It is also
 * longer than `MAX_ADDED_BYTES`, so that damage does not repeat it.
 */
export const MARKER = /<write (\d{6}) \1>/g;
const MAX_ADDED_BYTES = 20;

export type Header = readonly [name: string, value: string];

/** Its texts have one character for each byte. */
export interface HttpCase {
  readonly method: string;
  readonly target: string;
  readonly headers: readonly Header[];
  readonly body: Buffer;
  /** The sizes of the pieces of a body without Content-Length. The last piece has the rest. */
  readonly pieceBytes: readonly number[] | undefined;
  /**
   * Only a request for a short path that writes has this text, in its value or key. No other has the same.
   */
  readonly marker?: string;
}

const RPCS = methodSchemas()
  .filter(({ path }) => isPublicPath(path))
  .map(({ path }) => path);

const ODD_TEXTS = [
  ...['', '.', '..', '-1', '0', '1e3', '0x10', '2147483648', '9007199254740992', '__proto__', 'constructor'],
  ...[
    '%',
    '%00',
    '%0d%0a',
    '%2F',
    '%ff',
    '%ed%a0%80',
    '%F0%9F%98%80',
    '\xc3\xa4',
    '\xff',
    '+',
    '=',
    '"',
    '#',
  ],
  ...['400d', '1.5s', '2027-02-30T00:00Z', '2027-13-01T00:00Z', '9999-12-31T23:59:59-23:59', '9999999999999'],
  ...['end.', 'AAAA', 'x'.repeat(300), 'y'.repeat(5_000)],
];
const DURATIONS = ['0', '1ms', '30s', '7d'];
const TIMES = ['2020-01-31T08:00:00Z', '2020-01-31T08:00+01:00', '1600000000000', '0000000000000'];
const HEADER_NAMES = ['x-id', 'host', 'set-cookie', '__proto__'];
/** Valid values by parameter. Other parameters get small numbers, which are also valid texts. */
const USUAL_VALUES: Readonly<Record<string, readonly string[]>> = {
  acks: ['all', '-1', '1', '0'],
  header: ['a:b', 'a:', 'tidemark-id:1', '__tidemark:1'],
  copy_header: HEADER_NAMES,
  id_header: HEADER_NAMES,
  start: ['earliest', 'latest', ...TIMES],
  max_message_bytes: ['65536'],
  ...Object.fromEntries(['follow', 'tombstone'].map((name) => [name, ['true', 'false']])),
  ...Object.fromEntries(['timestamp', 'at'].map((name) => [name, TIMES])),
  ...Object.fromEntries(['delay', 'debounce', 'backoff', 'timeout', 'wait'].map((name) => [name, DURATIONS])),
};
const USUAL_HEADERS: Readonly<Record<string, readonly string[]>> = {
  accept: ['*/*', 'text/event-stream'],
  'access-control-request-headers': ['content-type, x-id'],
  authorization: ['Basic YTpi', 'Basic', 'Bearer a.b.c'],
  'connect-protocol-version': ['1', '2'],
  'connect-timeout-ms': ['0', '1', '60000', '9999999999'],
  expect: ['100-continue'],
  'grpc-timeout': ['1S'],
  'idempotency-key': ['a', 'b', 'c'],
  'last-event-id': ['end.', 'AQ'],
  origin: ['http://listed.example', 'http://other.example', 'null'],
  'sec-fetch-site': ['cross-site', 'none'],
  'set-cookie': ['a=b'],
  traceparent: ['00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'],
  'x-forwarded-for': ['10.0.0.1'],
  'x-id': ['a', 'b'],
  'x-trace-bin': ['AAAA'],
};
const COMPRESSORS = new Map(Object.entries({ gzip: gzipSync, deflate: deflateSync }));
const METHODS = ['GET', 'POST', 'PUT', 'HEAD', 'OPTIONS', 'DELETE', 'TRACE'];
const FIELDS = {
  ...Object.fromEntries(['topic', 'topics'].map((field) => [field, ['t', 't', 'new']])),
  queue: ['q', 'q', 'new-queue'],
  name: ['t', 'q', 'retention.ms', 'segment.bytes'],
  id: ['1', '2', ''],
  group: ['g'],
  partition: [0, 1],
  partition_count: [1, 2, 3],
  replication_factor: [0, 1],
};

export class RandomHttp {
  readonly prng: SeededPrng;
  readonly #messages: RandomRequest;
  /** IDs that the node has sent in events. */
  readonly #eventIds = ['AQ'];
  #writeCount = 0;

  constructor(seed: number) {
    this.prng = new SeededPrng(seed);
    this.#messages = new RandomRequest(seed, { fields: FIELDS, bytes: [Buffer.from('{}'), Buffer.alloc(0)] });
  }

  next(): HttpCase {
    const { prng } = this;
    const request = this.#encoded(prng.chance(30) ? this.#connectCall() : this.#shortPath());
    return {
      ...request,
      method: prng.chance(4) ? prng.pick(METHODS) : request.method,
      headers: [...request.headers, ...this.#times([0, 0, 0, 1, 1, 2, 4], () => this.#header())],
      pieceBytes: prng.chance(30) ? this.#times([0, 1, 5, 40], () => 1 + prng.below(30)) : undefined,
    };
  }

  /** Later requests resume from this ID, or from a damaged copy. */
  rememberEventId(id: string): void {
    this.#eventIds.push(id);
  }

  /** Returns a copy with a few changed, missing, repeated or added bytes. */
  damaged(bytes: Buffer): Buffer {
    const { prng } = this;
    let result = bytes;
    for (let left = 1 + prng.below(3); left > 0; left--) {
      const at = prng.below(result.length + 1);
      const added = [
        prng.bytes(1),
        prng.bytes(prng.below(MAX_ADDED_BYTES)),
        result.subarray(at, at + MAX_ADDED_BYTES),
        Buffer.alloc(0),
      ];
      const rest = result.subarray(at + prng.pick([0, 0, 1, 1, 1, 5, result.length]));
      result = Buffer.concat([result.subarray(0, at), prng.pick(added), rest]);
    }
    return result;
  }

  #times<T>(counts: readonly number[], create: () => T): T[] {
    return Array.from({ length: this.prng.pick(counts) }, create);
  }

  /** A space or a control character would change the structure of the request, which `damaged` does. */
  #mutated(text: string): string {
    return this.damaged(Buffer.from(text, 'latin1'))
      .toString('latin1')
      .replaceAll(/[^!-~\x80-\xff]/g, '%');
  }

  #value(usual: readonly string[]): string {
    const { prng } = this;
    if (prng.chance(10)) return prng.pick(ODD_TEXTS);
    return prng.chance(5) ? this.#mutated(prng.pick(usual)) : prng.pick(usual);
  }

  #eventId(): string {
    const id = this.prng.pick(this.#eventIds);
    return this.prng.chance(50) ? id : this.damaged(Buffer.from(id, 'base64url')).toString('base64url');
  }

  #header(): Header {
    const name = this.prng.pick(Object.keys(USUAL_HEADERS));
    return [name, name === 'last-event-id' ? this.#eventId() : this.#value(USUAL_HEADERS[name]!)];
  }

  #shortPath(): Omit<HttpCase, 'pieceBytes'> {
    const { prng } = this;
    const { method, path, parameters, kind } = prng.pick([
      ...ROUTES,
      ...ROUTES.filter((each) => each.kind === 'write'),
    ]);
    const names: Readonly<Record<string, readonly string[]>> = {
      topic: [TOPIC],
      queue: [QUEUE],
      id: ['1', '2'],
    };
    const pairs = this.#times([0, 1, 1, 2, 3, 5], () => {
      const name = prng.chance(3) ? prng.pick(ODD_TEXTS) : prng.pick(Object.keys(parameters));
      const usual = Object.hasOwn(USUAL_VALUES, name) ? USUAL_VALUES[name]! : ['1', '1', '2'];
      return `${name}=${name === 'resume_token' ? this.#eventId() : this.#value(usual)}`;
    });
    const plain = `${path.replaceAll(/\{(\w+)\}/g, (_, name: string) => (prng.chance(90) ? prng.pick(names[name]!) : prng.pick(ODD_TEXTS)))}?${pairs.join('&')}`;
    const target = prng.chance(8) ? `/${this.#mutated(plain.slice(1))}` : plain;
    if (kind !== 'write')
      return { method, target, headers: [], body: Buffer.from(prng.bytes(prng.chance(3) ? 5 : 0)) };
    const number = String(++this.#writeCount).padStart(6, '0');
    const marker = `<write ${number} ${number}>`;
    if (prng.chance(3)) {
      const tombstone = `/v1/topics/${TOPIC}/records?tombstone=true&key=${encodeURIComponent(marker)}`;
      return { method, target: tombstone, headers: [], body: Buffer.alloc(0), marker };
    }
    // The largest size is above the limit for a record.
    const filler = Buffer.alloc(prng.chance(2) ? prng.pick([70_000, 1_100_000]) : prng.below(100), 'x');
    return { method, target, headers: [], body: Buffer.concat([Buffer.from(marker), filler]), marker };
  }

  #connectCall(): Omit<HttpCase, 'pieceBytes'> {
    const { prng } = this;
    const path = prng.pick(RPCS);
    const isJson = prng.chance(80);
    const type = requestTypeOf(path);
    const body = isJson ? Buffer.from(JSON.stringify(this.#messages.jsonOf(type))) : this.#messages.of(type);
    return {
      method: 'POST',
      target: prng.chance(3) ? `/${this.#mutated(path.slice(1))}` : path,
      headers: [['content-type', this.#value([isJson ? 'application/json' : 'application/proto'])]],
      body: isJson && prng.chance(15) ? this.damaged(body) : body,
    };
  }

  /** The checksums of both formats keep a damaged body from becoming another valid one. */
  #encoded<Request extends Omit<HttpCase, 'pieceBytes'>>(request: Request): Request {
    const { prng } = this;
    if (prng.chance(80)) return request;
    const encoding = this.#value(['gzip', 'deflate', 'GZIP', 'identity']);
    const compress = COMPRESSORS.get(encoding.toLowerCase());
    const body = compress?.(request.body) ?? request.body;
    return {
      ...request,
      headers: [...request.headers, ['content-encoding', encoding]],
      body: compress !== undefined && prng.chance(30) ? this.damaged(body) : body,
    };
  }
}
