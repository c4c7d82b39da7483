// What the HTTP API needs from each proxy. A check rejects if it fails, and may return a figure for the
// report.
import { deepStrictEqual, ok } from 'node:assert';
import { nextEvent, recordsOf } from '../integration/http/http-broker.ts';
import { HTTP_VERSIONS, type HttpClient, type Json } from '../integration/http/http-client.ts';
import { until } from '../eventually.ts';
import type { ProxyClient } from './proxy-client.ts';

/** It is above the default limit of nginx. */
const LARGE_BYTES = 3_000_000;
/** The ID of an event can be this long. */
const LONGEST_ID = 8_064;
const FORGED = '198.51.100.7';

async function call(http: HttpClient, rpc: string, request: object): Promise<void> {
  const { status, text } = await http.call(rpc, request);
  deepStrictEqual(status, 200, text);
}

export async function carriesHttpApi(client: ProxyClient): Promise<void> {
  for (const [index, version] of HTTP_VERSIONS.entries()) {
    const [http, topic] = [client.http(version), `${client.name}-http-${index}`];
    const configs = { 'max.message.bytes': `${2 * LARGE_BYTES}` };
    await call(http, 'AdminService/CreateTopic', { topic, partitionCount: 1, configs });
    await passesEventsOn(http, `/v1/topics/${topic}/records`);
    await keepsRequests(http, `/v1/topics/${topic}/records`, client.address);
    // A proxy that decodes the path would turn this ID into two segments.
    const added = await http.post(`/v1/queues/${client.name}-http/jobs?id=a%2Fb%20${index}`, '{}');
    deepStrictEqual((await http.request(added.headers.location!)).json.id, `a/b ${index}`);
  }
}

/** Each event must arrive before the next record is written, which it would not from a buffer. */
async function passesEventsOn(http: HttpClient, path: string): Promise<void> {
  const events = http.events(`${path}?follow=true`);
  for (const value of ['small', 'x'.repeat(LARGE_BYTES), 'last']) {
    deepStrictEqual((await http.post(path, value)).status, 200);
    const { records } = (await nextEvent(events, 'message')).data;
    ok(records[0]!.value === value, `the record of ${value.length} bytes has changed`);
  }
  await events.return();
  const { id } = (await http.allEvents(`${path}?limit=1`)).at(-1)!;
  deepStrictEqual((await http.request(path, { headers: { 'last-event-id': id! } })).status, 204);
}

async function keepsRequests(http: HttpClient, path: string, address: string): Promise<void> {
  // The broker accepts this origin only if Host is still that of the proxy.
  const headers = {
    origin: `https://${address}`,
    'x-forwarded-for': FORGED,
    'x-forwarded-proto': 'ftp',
  };
  const written = await http.post(
    `${path}?copy_header=x-forwarded-for&copy_header=x-forwarded-proto`,
    '',
    headers,
  );
  deepStrictEqual(written.status, 200, written.text);
  const events = await http.allEvents(`${path}?partition=0&offset=${written.json.offset}`);
  const [sender, protocol] = recordsOf(events)[0]!.headers as [Json, Json];
  // The broker uses the last address. For a client on loopback, Envoy adds another one of this machine.
  ok(!sender.value.endsWith(FORGED), `x-forwarded-for is ${sender.value}`);
  deepStrictEqual(protocol.value, 'https');

  deepStrictEqual((await http.post(path, '', { origin: 'https://other.example' })).status, 403);
  // Only a broker names its error, so the proxy has let this header pass.
  const resumed = await http.request(path, { headers: { 'last-event-id': '!'.repeat(LONGEST_ID) } });
  deepStrictEqual([resumed.status, resumed.json.name], [400, 'INVALID_REQUEST']);
}

/** No worker takes the job, so the response is silent for all of `wait`. */
export async function waitsForJob(client: ProxyClient, wait: string): Promise<void> {
  const { headers } = await client.http().post(`/v1/queues/${client.name}-http/jobs`, '{}');
  const responses = HTTP_VERSIONS.map((version) =>
    client.http(version).request(`${headers.location}?wait=${wait}`),
  );
  for (const { status, text } of await Promise.all(responses)) deepStrictEqual(status, 202, text);
}

/**
 * Writes without Idempotency-Key until `stopped` resolves, and then until 30 writes have succeeded. A record
 * must be stored once after status 200, never after 4xx, and otherwise at most once.
 */
export async function keepsStatusesTrue(
  client: ProxyClient,
  topic: string,
  stopped: Promise<unknown>,
): Promise<string> {
  const [http, path] = [client.http(), `/v1/topics/${topic}/records`];
  /** The status for each value. It is 0 if the connection broke. */
  const statuses: number[] = [];
  let [hasStopped, laterCount] = [false, 0];
  void stopped.then(() => (hasStopped = true));
  await until(async () => {
    const { status } = await http.post(path, `${statuses.length}`).catch(() => ({ status: 0 }));
    statuses.push(status);
    return hasStopped && status === 200 && ++laterCount === 30;
  });
  const events = await http.allEvents(path);
  const stored = recordsOf(events).map(({ value }) => Number(value));
  for (const [value, status] of statuses.entries()) {
    const count = stored.filter((each) => each === value).length;
    const allowed = status === 200 ? [1] : status >= 400 && status < 500 ? [0] : [0, 1];
    ok(allowed.includes(count), `a write with status ${status} is stored ${count} times`);
  }
  return `${statuses.length} writes, statuses ${[...new Set(statuses)].join(' ')}`;
}

/** No broker may respond. An EventSource would give up for good after another status, type or origin. */
export async function keepsEventSource(client: ProxyClient): Promise<void> {
  const headers = { accept: 'text/event-stream', origin: 'https://shop.example' };
  for (const version of HTTP_VERSIONS) {
    const http = client.http(version);
    for (const path of ['/v1/topics/orders/records?follow=true', '/v1/queues/mails/events']) {
      const { status, headers: received, text } = await http.request(path, { headers });
      deepStrictEqual(
        [status, received['content-type'], received['access-control-allow-origin']],
        [200, headers.accept, headers.origin],
      );
      // An empty line would end an event without an ID, after which some clients forget their position.
      ok(!/\n\r?\n/.test(text), text);
    }
    const { status } = await http.post('/v1/topics/orders/records', 'lost', headers);
    ok(status >= 500, `a write has got status ${status}`);
  }
}
