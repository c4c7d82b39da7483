// Sends random requests to the HTTP API of a new broker, and throws at the first broken promise: a bug in the
// log, status 500, an error without its JSON, a status that lies about a write, or memory that stays charged.

import { expect } from 'chai';
import { createLogger, NodeClock } from '@tidemark/broker';
import { eventually } from '../../../../../test/eventually.ts';
import { HTTP_ENABLED, HttpClient } from '../../../../../test/integration/http/http-client.ts';
import { TestBroker } from '../harness.ts';
import { CaseSender, http1Bytes, http2Frames, type Received } from './case-sender.ts';
import { MARKER, RandomHttp, TOPIC, type HttpCase } from './random-http.ts';

/** A request that may never get a response is cancelled after this time. Its outcome is then unknown. */
const PATIENCE_MS = 5;
/**
 * The broker keeps the client behind the calls of queues, and its memory, until it was idle for this time.
 */
const IDLE_CLIENT_MS = 60_000;
const DEADLINE_MS = 120_000;

/** The number of responses by status, and of requests without one as `none`. */
export type StatusCounts = Record<string, number>;

type Fields = Readonly<Record<string, unknown>>;

/** The records that a write may have left. */
interface Expectation {
  readonly min: number;
  readonly max: number;
  readonly description: string;
}

/** `plant` may change a response before it is checked, to show that a check can fail. */
export async function fuzzHttp(
  seed: number,
  requestCount: number,
  plant = (received: Received): Received => received,
): Promise<StatusCounts> {
  const errors: string[] = [];
  const log = createLogger('error', {}, { write: (line) => void errors.push(line) });
  const settings = {
    ...HTTP_ENABLED,
    'client.http.allowed.origins': 'http://listed.example',
    'flush.policy': 'os',
  };
  const idleTimers = watchTimers(IDLE_CLIENT_MS);
  const broker = await TestBroker.start(settings, undefined, { log });
  void broker.broker.failed.then((cause) => errors.push(String((cause as Error).stack)));
  const [client, sender] = [new HttpClient(`127.0.0.1:${broker.port}`), new CaseSender(broker.port)];
  try {
    await broker.createTopic(TOPIC, 3, { 'retention.ms': '-1' });
    await broker.createTopic('t', 2);
    broker.client.close();
    const [random, expected, counts] = [
      new RandomHttp(seed),
      new Map<string, Expectation>(),
      {} as StatusCounts,
    ];
    for (let at = 0; at < requestCount; at++) {
      const request = random.next();
      const sent = await send(request, random, sender);
      const received = sent.received && plant(sent.received);
      const shown = { ...request, body: request.body.toString('latin1', 0, 500), ...sent, received };
      const description = `request ${at} of seed ${seed}: ${JSON.stringify(shown).replaceAll(/(.)\1{50,}/g, '$1...')}`;
      const fault = errors[0] ?? faultIn(request, { ...sent, received });
      if (fault !== undefined) throw new Error(`${fault}; ${description}`);
      const eventId = /^id: (.+)$/m.exec(received?.text ?? '')?.[1];
      if (eventId !== undefined) random.rememberEventId(eventId);
      if (request.marker !== undefined)
        expected.set(request.marker, { ...allowedCopies(request, { ...sent, received }), description });
      const status = received?.status ?? 'none';
      counts[status] = (counts[status] ?? 0) + 1;
    }
    await checkStored(client, expected);
    client.close();
    sender.closeBrokenHttp2();
    sender.close();
    await untilMemoryIsFree(broker, idleTimers.fire);
    expect(errors).to.deep.equal([]);
    return counts;
  } finally {
    client.close();
    sender.close();
    await broker.stop();
    idleTimers.restore();
  }
}

/** `fire` ends the running timers of this length early, in all brokers of this process. */
function watchTimers(watchedMs: number): { readonly fire: () => void; readonly restore: () => void } {
  const running = new Set<() => void>();
  const { setTimer } = NodeClock.prototype; // oxlint-disable-line typescript/unbound-method -- called with its object
  const watched: typeof setTimer = function (this: NodeClock, delayMs, callback) {
    if (delayMs !== watchedMs) return setTimer.call(this, delayMs, callback);
    const cancel = (): void => {
      running.delete(fire);
      timer.cancel();
    };
    const fire = (): void => {
      cancel();
      callback();
    };
    const timer = setTimer.call(this, delayMs, fire);
    running.add(fire);
    return { cancel };
  };
  NodeClock.prototype.setTimer = watched;
  return {
    fire: () => [...running].forEach((fire) => running.has(fire) && fire()),
    restore: () => void (NodeClock.prototype.setTimer = setTimer),
  };
}

interface Sent {
  readonly version: 1 | 2;
  readonly received: Received | undefined;
  readonly mustRespond: boolean;
  /** The beginning of the bytes that were sent instead of the request. */
  readonly damaged?: string;
}

async function send(request: HttpCase, random: RandomHttp, sender: CaseSender): Promise<Sent> {
  const { prng } = random;
  const version = prng.pick([1, 2] as const);
  if (prng.chance(12)) {
    const whole = version === 1 ? http1Bytes(request) : http2Frames(request);
    const bytes = prng.chance(10) ? Buffer.from(prng.bytes(prng.below(200))) : random.damaged(whole);
    const received = await (version === 1
      ? sender.http1(bytes, request.method, PATIENCE_MS, true)
      : sender.rawHttp2(bytes, PATIENCE_MS));
    return { version, received, mustRespond: false, damaged: bytes.toString('latin1', 0, 500) };
  }
  // These wait for a job on purpose. Other clients just leave early.
  const mayWait = /wait=|\/events/.test(request.target) || prng.chance(3);
  const patienceMs = mayWait ? PATIENCE_MS : DEADLINE_MS;
  const received = await (version === 1
    ? sender.http1(http1Bytes(request), request.method, patienceMs)
    : sender.http2(request, patienceMs));
  // A connection that is closed with unread bytes is reset, which can destroy the response.
  const mayBeReset = version === 1 && request.body.length + request.target.length > 10_000;
  // If the URL cannot be parsed, the method is unknown, and the error has a body that HEAD does not allow.
  const mayHaveBody = version === 1 && request.method === 'HEAD' && /[^!-~]/.test(request.target);
  return { version, received, mustRespond: !mayWait && !mayBeReset && !mayHaveBody };
}

function faultIn(
  { method, headers }: HttpCase,
  { received, mustRespond, damaged }: Sent,
): string | undefined {
  if (received === undefined) return mustRespond ? 'there is no response' : undefined;
  const { status, type, text } = received;
  const hasTimeout = headers.some(([name]) => name === 'connect-timeout-ms');
  if (status >= 500 && status !== 503 && !(status === 504 && hasTimeout)) return `the status is ${status}`;
  const errorEvent = /^event: error\n(?:id: .*\n)?data: (.*)$/m.exec(text)?.[1];
  if (errorEvent === undefined && (status < 400 || method === 'HEAD')) return undefined;
  if (errorEvent === undefined && type !== 'application/json') return 'the error is not JSON';
  const error = JSON.parse(errorEvent ?? text) as Fields;
  if (error['name'] === 'UNKNOWN_SERVER_ERROR') return 'the error is internal';
  const lacking = ['name', 'message', 'next'].find(
    (field) => typeof error[field] !== 'string' || error[field] === '',
  );
  return lacking && `the error lacks its ${lacking}${damaged === undefined ? '' : ', after damaged bytes'}`;
}

function allowedCopies(
  { method, target, headers }: HttpCase,
  { received, damaged }: Sent,
): Omit<Expectation, 'description'> {
  if (received === undefined || received.status >= 500) return { min: 0, max: 1 };
  if (received.status >= 400) return { min: 0, max: 0 };
  // The damage may have hit the marker.
  if (damaged !== undefined) return { min: 0, max: 1 };
  if (method !== 'POST' || (JSON.parse(received.text) as Fields)['duplicate'] === true)
    return { min: 0, max: 0 };
  // A record that is not due yet cannot be read, and a retry of a job gets the response of its first attempt.
  const mayBeRetry = target.includes('/jobs') && headers.some(([name]) => name === 'idempotency-key');
  return { min: mayBeRetry || /[?&](delay|at|debounce)=/.test(target) ? 0 : 1, max: 1 };
}

async function storedMarkers(client: HttpClient): Promise<ReadonlyMap<string, number>> {
  const { queues } = (await client.call('AdminService/ListQueues', {})).json as unknown as {
    queues: Fields[];
  };
  const copies = new Map<string, number>();
  for (const topic of new Set([TOPIC, 't', ...queues.map((queue) => String(queue['queue']))])) {
    const { text } = await client.request(`/v1/topics/${topic}/records`);
    for (const [marker] of text.matchAll(MARKER)) copies.set(marker, (copies.get(marker) ?? 0) + 1);
  }
  return copies;
}

/** A record with `acks=0` may become readable after its response. */
async function checkStored(client: HttpClient, expected: ReadonlyMap<string, Expectation>): Promise<void> {
  const copies = await eventually('a record for each status 200', async () => {
    const stored = await storedMarkers(client);
    const missing = [...expected].find(([marker, { min }]) => min > 0 && !stored.has(marker));
    if (missing !== undefined) throw new Error(`no record was stored for ${missing[1].description}`);
    return stored;
  });
  for (const [marker, { max, description }] of expected) {
    const count = copies.get(marker) ?? 0;
    if (count > max) throw new Error(`${count} records were stored for ${description}`);
  }
}

async function untilMemoryIsFree({ broker }: TestBroker, endIdleTime: () => void): Promise<void> {
  await eventually('all memory accounts to be empty', async () => {
    endIdleTime();
    const page = await (await fetch(`http://127.0.0.1:${broker.ports.get('HTTP')}/metrics`)).text();
    const accounts = page.match(/^tidemark_client_memory_bytes\{.*$/gm)!;
    const charged = accounts.filter((line) => !line.endsWith(' 0'));
    if (charged.length > 0) throw new Error(charged.join(', '));
    return true;
  });
}
