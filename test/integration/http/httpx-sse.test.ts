// Python's httpx-sse reads server-sent events, and resumes them with Last-Event-ID.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { Program } from '../../clients/program.ts';
import { PYTHON, PYTHON_VARIABLES } from '../../clients/toolchains.ts';
import { eventually } from '../../eventually.ts';
import { needs } from '../../requirements.ts';
import { startServer, type ServerProcess } from '../start-server.ts';
import { recordsOf } from './http-broker.ts';
import { HTTP_ENABLED, HttpClient, type ServerEvent } from './http-client.ts';

const SCRIPT = fileURLToPath(new URL('read-events.py', import.meta.url));

describe('httpx-sse @extended', () => {
  let server: ServerProcess;
  let http: HttpClient;
  let dispose: (() => Promise<void>) | undefined;
  let reader: Program | undefined;

  const read = (path: string): Program =>
    (reader = new Program([PYTHON, SCRIPT, `http://${server.address}${path}`], '.', PYTHON_VARIABLES));
  const events = (): ServerEvent[] => reader!.lines.map((line) => JSON.parse(line) as ServerEvent);
  const values = (): string[] => recordsOf(events()).map(({ value }) => value);
  const write = (path: string, value: string) =>
    eventually('a stored record', async () => {
      return (await http.post(path, value, { 'idempotency-key': encodeURIComponent(value) })).status === 200;
    });

  before(async function () {
    needs(this, 'client-tools', spawnSync(PYTHON, ['-c', 'import httpx_sse']).status === 0);
    server = await startServer({ settings: HTTP_ENABLED });
    http = new HttpClient(server.address);
    dispose = () => {
      http.close();
      return server.dispose();
    };
  });
  afterEach(() => reader?.end('SIGKILL'));
  after(() => dispose?.());

  it('gets each record once through a kill and a shutdown of the broker', async () => {
    await http.call('AdminService/CreateTopic', { topic: 'orders', partitionCount: 3 });
    const follower = read('/v1/topics/orders/records?follow=true');
    const sent: string[] = [];
    for (const stop of [() => server.kill(), () => server.stop(), undefined]) {
      for (let count = 0; count < 9; count++) {
        await write(`/v1/topics/orders/records?partition=${count % 3}`, `${sent.length}`);
        sent.push(`${sent.length}`);
      }
      await follower.until(() => sent.every((value) => values().includes(value)));
      if (stop === undefined) break;
      await stop();
      await server.restart();
    }
    expect(values()).to.have.members(sent);
    // The broker announces its shutdown with an event, and the kill breaks the connection.
    expect(events().map(({ name }) => name)).to.include.members(['broken', 'error']);
  });

  it('gets text with any line break unchanged, and stops at status 204', async () => {
    await http.call('AdminService/CreateTopic', { topic: 'texts', partitionCount: 1 });
    // Python's `splitlines` also breaks at the characters of the third value.
    const sent = ['a\nb\r\n\ndata: c', 'grüße 🌊', 'a\u0085b\u2028c\u2029d'];
    for (const value of sent) await write('/v1/topics/texts/records', value);
    expect(await read('/v1/topics/texts/records').end(), reader!.stderr).to.equal(0);
    expect(values()).to.deep.equal(sent);
    expect(events().at(-1)?.name).to.equal('end');
  });
});
