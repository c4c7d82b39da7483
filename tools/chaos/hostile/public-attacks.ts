// Attacks on RecordService and QueueService. Each stream or call has another client ID, so that the broker
// can share nothing between them.
import type { ClientHttp2Stream } from 'node:http2';
import { setTimeout as pause } from 'node:timers/promises';
import { CLIENT_ID_HEADER, queueService, recordService, type CallDefinition } from '@tidemark/grpc';
import { call, closed, repeat, serialized, Sessions } from './raw-grpc.ts';
import { MIB, running, type Timed } from './target.ts';

const { ConsumeRecords, ProduceRecords, ProduceRecordStream, ReadRecords } = recordService;
const { AddJobs, ProcessJobs, WatchJobs } = queueService;
const STREAMS_PER_CONNECTION = 500;
const STREAMS_PER_STEP = 50;
const STEP_MS = 20;

type Method<Request> = CallDefinition<Request, unknown> & { readonly requestStream: boolean };
type Requests<Request> = (at: number) => readonly NoInfer<Request>[];

function start<Request>(
  sessions: Sessions,
  method: Method<Request>,
  requests: Requests<Request>,
  at: number,
): ClientHttp2Stream {
  const stream = call(sessions.current, method.path, { [CLIENT_ID_HEADER]: `mallory-${at}` });
  for (const request of requests(at)) stream.write(serialized(method, request));
  return stream;
}

/** Opens up to `count` streams, and never reads from them. */
const hold =
  <Request>(count: number, method: Method<Request>, requests: Requests<Request>): Timed =>
  async (target, untilMs) => {
    const connections: Sessions[] = [];
    for (let at = 0; at < count && running(untilMs); at++) {
      if (at % STREAMS_PER_CONNECTION === 0) connections.push(new Sessions(target));
      const stream = start(connections.at(-1)!, method, requests, at).pause();
      if (!method.requestStream) stream.end();
      if (at % STREAMS_PER_STEP === 0) await pause(STEP_MS);
    }
    await pause(Math.max(0, untilMs - performance.now()));
    for (const sessions of connections) sessions.close();
  };

/** Makes short calls, 32 at a time. */
const churn =
  <Request>(method: Method<Request>, requests: Requests<Request>): Timed =>
  async (target, untilMs) => {
    const sessions = new Sessions(target);
    let next = 0;
    const work = async (): Promise<void> => {
      while (running(untilMs))
        await Promise.race([closed(start(sessions, method, requests, next++).end()), pause(2_000)]);
    };
    await Promise.all(Array.from({ length: 32 }, work));
    sessions.close();
  };

const earliest = { earliest: {} };
const join = (topic: string) => (at: number) => [
  { join: { group: `${topic}-${at}`, topics: [topic], start: earliest } },
];
const large = Buffer.alloc(MIB - 1_000);
const tiny = { value: Buffer.of(1) };

const stalledWorkers: Timed = async (target, untilMs) => {
  const job = serialized(AddJobs, { queue: 'large-jobs', jobs: [{ data: large }] });
  await Promise.all([
    repeat(target, untilMs, AddJobs.path, () => job, { parallel: 2 }),
    hold(1_000, ProcessJobs, () => [{ start: { queue: 'large-jobs', slots: 100 } }])(target, untilMs),
  ]);
};

const flood =
  (count: number, value: Buffer, parallel: number): Timed =>
  (target, untilMs) => {
    const message = serialized(ProduceRecords, {
      topic: 'small',
      records: Array.from({ length: count }, () => ({ value })),
    });
    return repeat(target, untilMs, ProduceRecords.path, () => message, { parallel });
  };

/**
 * Earns a large window on each connection, and then fills it in streams that the broker has stopped reading.
 * They have failed, but their status waits behind a response that this client does not accept.
 */
const pausedUploads =
  (streamsPerConnection: number): Timed =>
  async (target, untilMs) => {
    const first = { start: { topics: ['small'] } };
    const requests = () => [first, { write: { topic: 'small', records: [tiny] } }, first];
    const upload = serialized(ProduceRecords, { topic: '?', records: [{ value: Buffer.alloc(4 * MIB) }] });
    const connections: Sessions[] = [];
    while (running(untilMs)) {
      const sessions = new Sessions(target);
      connections.push(sessions);
      await Promise.race([closed(call(sessions.current, ProduceRecords.path).end(upload)), pause(500)]);
      sessions.current.settings({ initialWindowSize: 0 });
      const streams = Array.from({ length: streamsPerConnection }, (_, at) =>
        start(sessions, ProduceRecordStream, requests, at),
      );
      await pause(STEP_MS);
      const filling = upload.subarray(0, Math.max(MIB / 8, upload.length / streamsPerConnection));
      for (const stream of streams) stream.write(filling);
      await pause(streamsPerConnection);
    }
    for (const sessions of connections) sessions.close();
  };

export const publicAttacks: Readonly<Record<string, Timed>> = {
  'unstarted-streams': hold(100_000, ConsumeRecords, () => []),
  'idle-consumers': hold(10_000, ConsumeRecords, join('quiet')),
  'idle-watchers': hold(10_000, WatchJobs, () => [{ queue: 'jobs' }]),
  'idle-producers': hold(30_000, ProduceRecordStream, () => [{ start: { topics: ['small'] } }]),
  'stalled-consumers': hold(2_000, ConsumeRecords, join('backlog')),
  'stalled-readers': hold(2_000, ReadRecords, () => [{ topic: 'backlog', start: earliest }]),
  'stalled-workers': stalledWorkers,
  'paused-connections': pausedUploads(1),
  'paused-uploads': pausedUploads(50),
  'short-streams': churn(ProduceRecordStream, () => [
    { start: { topics: ['small'] } },
    { write: { topic: 'small', records: [tiny] } },
  ]),
  'identity-churn': churn(AddJobs, () => [{ queue: 'jobs', jobs: [{ data: tiny.value }] }]),
  'tiny-records': flood(10_000, tiny.value, 64),
  'large-records': flood(1, large, 8),
};
