// What must work through each proxy. A check rejects if it fails, and may return a figure for the report.
import { deepStrictEqual, ok } from 'node:assert';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { status, type StatusObject } from '@grpc/grpc-js';
import { healthService, recordService } from '@tidemark/grpc';
import { OpenStreams } from './open-streams.ts';
import type { ProxyClient } from './proxy-client.ts';

/** More than the socket buffers of a connection hold. */
export const BACKLOG = { topic: 'backlog', count: 400, bytes: 100_000 };
export const EMPTY_TOPIC = 'empty';
const start = { earliest: {} };

/** The proxy must replace the address that a client claims, or that could guess without a limit. */
export async function limitsGuesses(client: ProxyClient): Promise<void> {
  const guesses = Array.from({ length: 100 }, (_, guess) => {
    const headers = {
      authorization: `Basic ${btoa(`not-${client.name}:${guess}`)}`,
      'x-forwarded-for': `192.0.2.${guess}`,
    };
    return client.call(recordService.ProduceRecords, {}, headers).then(
      () => 'OK',
      (error: unknown) => status[(error as StatusObject).code],
    );
  });
  deepStrictEqual(new Set(await Promise.all(guesses)), new Set(['UNAUTHENTICATED', 'RESOURCE_EXHAUSTED']));
}

export async function carriesManyStreams(client: ProxyClient): Promise<void> {
  const open = () => client.open(recordService.ReadRecords, { topic: EMPTY_TOPIC, start, follow: true });
  const streams: ReturnType<typeof open>[] = [];
  try {
    while (streams.length < 300) {
      const added = Array.from({ length: 3 }, open);
      streams.push(...added);
      await Promise.all(added.map((stream) => stream.next('caughtUp')));
    }
  } finally {
    for (const { call } of streams) call.cancel();
  }
}

export async function keepsStreamsOpen(client: ProxyClient, idleMs: number): Promise<void> {
  const streams = new OpenStreams(client, client.name);
  // Unlike Tidemark's own streams, this one has no heartbeats.
  const silent = client.open(healthService.Watch, {});
  let ending: string | undefined;
  silent.call.on('error', ({ message }) => (ending = message)).resume();
  try {
    for (let round = 0; round < 6; round++) await streams.exchange(500_000);
    await pause(idleMs);
    await streams.exchange(10);
    deepStrictEqual(ending, undefined);
  } finally {
    streams.close();
    silent.call.cancel();
  }
}

/** The reader needs longer than the broker waits for the response to a ping. */
export async function keepsSlowReader(client: ProxyClient, slowMs: number): Promise<void> {
  const reader = client.open(recordService.ReadRecords, {
    topic: BACKLOG.topic,
    start,
    maxMessageBytes: 2 * BACKLOG.bytes,
  });
  // Other calls must pass a reader that takes nothing.
  await pause(3_000);
  for (let count = 0; count < 9; count++) await client.call(healthService.Check, {});
  const slowUntilMs = performance.now() + slowMs;
  for (let count = 0; count < BACKLOG.count;) {
    count += (await reader.next('records')).records.length;
    if (performance.now() < slowUntilMs) await pause(1_000);
  }
}

/**
 * The broker fails a stream whose client is behind and has not closed its own side. The check uses HTTP/2
 * directly, to control when the client accepts messages.
 */
export async function deliversLastMessages(client: ProxyClient): Promise<void> {
  const { path, requestSerialize } = recordService.ProduceRecordStream;
  const toFrame = (message: Buffer): Buffer =>
    Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]);
  const frame = toFrame(requestSerialize({ start: { topics: [EMPTY_TOPIC] } }));
  const stream = client.openWithoutWindow(path);
  const seen = { hasMessage: false, status: 'none' };
  stream.on('data', () => (seen.hasMessage = true));
  stream.on(
    'trailers',
    (trailers: Record<string, string>) => (seen.status = status[Number(trailers['grpc-status'])]!),
  );
  const ended = new Promise((resolve) => stream.once('trailers', resolve).once('close', resolve));
  stream.write(frame);
  // A proxy may hold the headers back until it can send a message.
  await Promise.race([once(stream, 'response'), pause(10_000)]);
  // A second start is invalid.
  stream.write(frame);
  await pause(2_000);
  stream.session?.settings({ initialWindowSize: 65_535 });
  // Traefik passes the status on only when the client sends its next message.
  await Promise.race([ended, pause(3_000)]);
  stream.write(toFrame(requestSerialize({ heartbeat: {} })));
  await ended;
  stream.destroy();
  deepStrictEqual(seen, { hasMessage: true, status: 'INVALID_ARGUMENT' });
}

/** Writes and follows a topic until `stopped` resolves, and then needs 30 calls in a row without an error. */
export async function survivesStop(
  client: ProxyClient,
  topic: string,
  stopped: Promise<unknown>,
): Promise<string> {
  const state = { hasStopped: false, resumes: 0 };
  void stopped.then(() => (state.hasStopped = true));
  const follow = async (): Promise<string[]> => {
    const values: string[] = [];
    for (let resumeToken: Uint8Array | undefined; ; state.resumes += 1) {
      const { call } = client.open(recordService.ReadRecords, {
        topic,
        start,
        follow: true,
        ...(resumeToken && { resumeToken }),
      });
      call.on('data', (response: ReturnType<typeof recordService.ReadRecords.responseDeserialize>) => {
        if (response.resumeToken.length > 0) ({ resumeToken } = response);
        values.push(...(response.records?.records ?? []).map(({ value }) => String(value)));
        if (values.at(-1) === 'end') call.cancel();
      });
      await new Promise((resolve) => call.once('status', resolve));
      await pause(200);
      if (values.at(-1) === 'end') return values;
    }
  };
  // Some of these readers are on the broker that stops.
  const readers = Array.from({ length: 18 }, (_, index) => pause(150 * index).then(follow));
  const [sent, failures]: [string[], string[]] = [[], []];
  let [lastMs, longestMs] = [performance.now(), 0];
  for (let inRow = 0; sent.at(-1) !== 'end';) {
    await pause(50);
    const id = inRow < 30 ? `${sent.length}` : 'end';
    const failure = await client
      .call(recordService.ProduceRecords, { topic, records: [{ id, value: Buffer.from(id) }] })
      .then(
        ({ receipts }) => receipts[0]!.error?.name,
        (error: unknown) => status[(error as StatusObject).code],
      );
    inRow = failure === undefined && state.hasStopped ? inRow + 1 : 0;
    if (failure === undefined) {
      sent.push(id);
      [lastMs, longestMs] = [performance.now(), Math.max(longestMs, performance.now() - lastMs)];
    } else failures.push(failure);
  }
  for (const values of await Promise.all(readers)) deepStrictEqual(values, sent);
  ok(state.resumes > 0, 'no reader was on the stopped broker');
  return `longest pause ${Math.round(longestMs)} ms, ${state.resumes} resumes, ${failures.length} retries ${[...new Set(failures)].join(' ')}`;
}
