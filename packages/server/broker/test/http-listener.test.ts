import { once } from 'node:events';
import { Agent, get, type IncomingMessage } from 'node:http';
import { connect, Server, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import { HealthRegistry } from '@tidemark/grpc';
import { HttpListener } from '../src/listeners/http-listener.ts';
import { Readiness } from '../src/listeners/readiness.ts';

describe('HttpListener', () => {
  it('keeps running and reports the cause if it cannot accept a connection', async () => {
    const notAccepted: Error[] = [];
    const http = new HttpListener({
      readiness: new Readiness(new HealthRegistry()),
      metrics: () => Promise.reject(new Error('unexpected request')),
      onError: (cause) => {
        throw cause;
      },
      onNotAccepted: (cause) => notAccepted.push(cause),
    });
    const prototype = Server.prototype as { listen: unknown };
    const { listen } = prototype;
    const servers: Server[] = [];
    prototype.listen = function (this: Server, ...options: unknown[]) {
      servers.push(this);
      return Reflect.apply(listen as () => Server, this, options) as Server;
    };
    try {
      const port = await http.listen('127.0.0.1', 0);
      // Node emits this error when the process has no file descriptors left or the kernel is out of memory.
      const cause = Object.assign(new Error('accept EMFILE'), { code: 'EMFILE' });
      servers[0]!.emit('error', cause);
      expect(notAccepted).to.deep.equal([cause]);
      expect((await fetch(`http://127.0.0.1:${port}/healthz`)).status).to.equal(200);
    } finally {
      prototype.listen = listen;
      await http.close();
    }
  });

  describe('with several megabytes of metrics', () => {
    const text = '# a line of metrics\n'.repeat(200_000);
    let rendered = 0;
    let rendering: Promise<void> | undefined;
    let http: HttpListener;
    let port: number;
    beforeEach(() => start(60_000));
    afterEach(() => http.close());

    async function start(readTimeoutMs: number, metrics = text): Promise<void> {
      rendered = 0;
      http = new HttpListener({
        readiness: new Readiness(new HealthRegistry()),
        metrics: async () => {
          rendered += 1;
          await (rendering ?? pause(10));
          return { contentType: 'text/plain', text: metrics };
        },
        onError: (cause) => {
          throw cause;
        },
        onNotAccepted: () => undefined,
        readTimeoutMs,
      });
      port = await http.listen('127.0.0.1', 0);
    }
    const page = (): Promise<Response> => fetch(`http://127.0.0.1:${port}/metrics`);

    it('renders one page for concurrent requests', async () => {
      const release = deferred();
      rendering = release.promise;
      const requests = [1, 2, 3].map(() => get({ port, path: '/metrics', agent: false }));
      const responses = requests.map((request) => once(request, 'response') as Promise<[IncomingMessage]>);
      await Promise.all(requests.map((request) => once(request, 'finish')));
      // The listener has read those requests when it responds to a later one.
      await fetch(`http://127.0.0.1:${port}/healthz`);
      release.resolve();
      rendering = undefined;
      for (const [response] of await Promise.all(responses)) {
        expect((await buffer(response)).length).to.equal(text.length);
      }
      expect(rendered).to.equal(1);
    });

    /** Sends requests and reads only what the system buffers. */
    async function slowReader(requests = 1): Promise<Socket> {
      const socket = connect(port, '127.0.0.1');
      socket.on('error', () => undefined);
      socket.write('GET /metrics HTTP/1.1\r\nhost: x\r\n\r\n'.repeat(requests));
      await Promise.race([once(socket, 'readable'), once(socket, 'close')]);
      return socket;
    }

    it('serves other clients in bounded memory while 40 clients do not read the response @extended', async () => {
      const before = process.memoryUsage().rss;
      const slow: Socket[] = [];
      for (let at = 0; at < 40; at++) slow.push(await slowReader());
      expect(rendered).to.be.at.least(6);
      for (const path of ['healthz', 'metrics']) {
        const response = await fetch(`http://127.0.0.1:${port}/${path}`);
        expect(response.status, path).to.equal(200);
        if (path === 'metrics') expect((await response.text()).length).to.equal(text.length);
      }
      expect(process.memoryUsage().rss - before).to.be.below(300 * 1024 * 1024);
      for (const socket of slow) socket.destroy();
    });

    it('serves other clients while 300 connections are idle @extended', async () => {
      const silent: Socket[] = [];
      for (let at = 0; at < 300; at++) {
        const socket = connect(port, '127.0.0.1');
        socket.on('error', () => undefined);
        await once(socket, 'connect');
        silent.push(socket);
      }
      const response = await fetch(`http://127.0.0.1:${port}/healthz`);
      expect(response.status).to.equal(200);
      for (const socket of silent) socket.destroy();
    });

    it('closes a connection that sends another request before reading the response', async () => {
      const socket = await slowReader(1_000);
      socket.resume();
      if (!socket.closed) await once(socket, 'close');
      expect(rendered).to.be.at.most(1);
      expect((await page()).status).to.equal(200);
    });

    it('closes a connection that pipelines health checks', async () => {
      const socket = connect(port, '127.0.0.1').on('error', () => undefined);
      socket.write('GET /healthz HTTP/1.1\r\nhost: x\r\n\r\n'.repeat(10));
      await once(socket.resume(), 'close');
      expect(socket.bytesRead).to.be.below(300);
    });

    it('closes a connection that reads too slowly', async () => {
      await http.close();
      // More than the buffers of the sockets can hold.
      const large = text.repeat(8);
      await start(50, large);
      const socket = await slowReader();
      await pause(100);
      socket.resume();
      if (!socket.closed) await once(socket, 'close');
      expect(socket.bytesRead).to.be.below(large.length);
    });

    it('serves many requests on one connection @extended', async () => {
      const agent = new Agent({ keepAlive: true, maxSockets: 1 });
      for (let at = 0; at < 20; at++) {
        const [response] = (await once(get({ port, path: '/metrics', agent }), 'response')) as [
          IncomingMessage,
        ];
        let length = 0;
        for await (const chunk of response) length += (chunk as Buffer).length;
        expect(length).to.equal(text.length);
      }
      agent.destroy();
    });
  });
});
