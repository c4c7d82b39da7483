// deploy/proxies/nginx.conf carries the HTTP API next to gRPC. `make suite NAME=proxies` also waits for the
// timeouts, and runs the other proxies.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createSecureServer, type Http2SecureServer, type Http2Session } from 'node:http2';
import { expect } from 'chai';
import { recordService } from '@tidemark/grpc';
import { until } from '../../eventually.ts';
import { carriesHttpApi, keepsEventSource, waitsForJob } from '../../proxies/http-checks.ts';
import { runCommand, type ProxiedCluster } from '../../proxies/proxied-cluster.ts';
import type { ProxyClient } from '../../proxies/proxy-client.ts';
import { NginxCluster } from './nginx-cluster.ts';

describe('the HTTP API behind nginx @extended', () => {
  const nginx = new NginxCluster();
  let proxied: ProxiedCluster;
  let client: ProxyClient;

  before(async function () {
    proxied = await nginx.start(this);
    client = proxied.clients[0]!;
  });
  after(() => nginx.dispose());

  it('gets large bodies, paths and headers unchanged, and its events are not buffered', () =>
    carriesHttpApi(client));

  it('lets a request wait for a job', () => waitsForJob(client, '100ms'));

  it('shares the port with gRPC', async () => {
    await runCommand(proxied.cluster, 'topic', 'create', 'shared', '-p', '1');
    await client.call(recordService.ProduceRecords, {
      topic: 'shared',
      records: [{ value: Buffer.from('a') }],
    });
    await client.http().post('/v1/topics/shared/records', 'b');
    const reader = client.open(recordService.ReadRecords, { topic: 'shared', start: { earliest: {} } });
    const values: string[] = [];
    while (values.length < 2)
      values.push(...(await reader.next('records')).records.map(({ value }) => String(value)));
    expect(values).to.deep.equal(['a', 'b']);
  });

  describe('without brokers', () => {
    const standIns: Http2SecureServer[] = [];
    const sessions = new Set<Http2Session>();

    before(() => Promise.all(proxied.cluster.nodes.map(({ server }) => server.kill())));
    after(() => {
      for (const session of sessions) session.destroy();
      for (const server of standIns) server.close();
    });

    it('tells an EventSource to return, and a writer that the outcome is unknown', () =>
      keepsEventSource(client));

    it('does not repeat a write whose broker has received it and then failed', async () => {
      const received: string[] = [];
      // A real broker cannot be killed between its append and its response for certain.
      for (const { host, port, certificate, key } of proxied.upstreams) {
        const server = createSecureServer({ cert: readFileSync(certificate), key: readFileSync(key) });
        server.on('session', (session) => sessions.add(session));
        server.on('stream', (stream, { ':path': path = '' }) => {
          stream.on('error', () => undefined).resume();
          if (path === '/probe')
            stream.on('end', () => stream.respond({ broker: host }, { endStream: true }));
          else {
            // A repeated request may never get its body.
            if (received.includes(path)) stream.session!.destroy();
            else stream.on('end', () => stream.session!.destroy());
            received.push(path);
          }
        });
        standIns.push(server);
        await once(server.listen(port, host), 'listening');
      }
      const http = client.http();
      const paths = ['/v1/topics/orders/records', '/tidemark.v1.RecordService/ProduceRecords'];
      // nginx must have brokers left that it could try, and open connections, which it trusts less.
      const brokers = new Set<unknown>([undefined]);
      await until(async () => brokers.add((await http.post('/probe', 'a')).headers['broker']).size === 4);
      for (const path of paths) expect((await http.post(path, path)).status).to.equal(502);
      expect(received).to.deep.equal(paths);
    });
  });
});
