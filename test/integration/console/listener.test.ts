// When and where a node serves the console.
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cliOf, isFreePort, ServerProcess } from '@tidemark/launcher';
import { expect } from 'chai';
import { eventually } from '../../eventually.ts';
import { startCommand } from '../start-server.ts';

/** Unlike the bundle for tests, it loads each module separately. */
const UNBUNDLED_CLI = cliOf(fileURLToPath(new URL('../../..', import.meta.url)));

const REPORT_AT_EXIT = `import { Session } from 'node:inspector';
process.on('exit', () => {
  const [session, urls] = [new Session(), []];
  session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url)).connect();
  session.post('Debugger.enable');
  console.error('loaded:', urls.some((url) => /^file:.*(packages.console|node_modules.zod)/.test(url)));
});`;

describe('the listener of the console @extended', () => {
  it('is the only reason to load its code', async () => {
    const isLoaded = async (listeners: string): Promise<string> => {
      const server = new ServerProcess(await mkdtemp(join(tmpdir(), 'tidemark-test-')), {
        command: ['--import', `data:text/javascript,${encodeURIComponent(REPORT_AT_EXIT)}`, UNBUNDLED_CLI],
        settings: { listeners: `CLIENT://127.0.0.1:0,PEER://127.0.0.1:0${listeners}` },
      });
      try {
        await server.start();
        await server.stop();
        return await eventually('the report', () => /^loaded: (\w+)/m.exec(server.stderr)?.[1]);
      } finally {
        await server.dispose();
      }
    };
    expect(await isLoaded('')).to.equal('false');
    expect(await isLoaded(',CONSOLE://127.0.0.1:0')).to.equal('true');
  });

  for (const isTaken of [false, true]) {
    it(`is printed by \`tidemark dev\`, on ${isTaken ? 'a free port if its own is in use' : 'the port after that of HTTP'}`, async () => {
      // Below the ports of outgoing connections and of `freePorts`.
      const port = await eventually('four free ports', async () => {
        const first = 11_000 + Math.floor(Math.random() * 8_000);
        return (await Promise.all([0, 1, 2, 3].map((at) => isFreePort(first + at)))).every(Boolean)
          ? first
          : undefined;
      });
      const other = createServer();
      await once(other.listen(isTaken ? port + 3 : 0, '127.0.0.1'), 'listening');
      const dev = startCommand(['dev', '--port', `${port}`, '--kafka-port', '0']);
      try {
        const url = /console +(http:\/\/127\.0\.0\.1:\d+\/)/.exec(
          String(await once(dev.process.stdout!, 'data')),
        )![1]!;
        expect(url.endsWith(`:${port + 3}/`)).to.equal(!isTaken);
        expect((await fetch(`${url}api/clients`)).status).to.equal(200);
      } finally {
        other.close();
        dev.process.kill('SIGINT');
      }
      expect(await dev.result).to.include({ code: 0, stderr: '' });
    });
  }
});
