// Checks the option with which the guide to HTTP lets a web page use `tidemark dev`. guides.test.ts types the
// commands of that guide.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { Program } from '../../clients/program.ts';
import { HttpClient } from '../http/http-client.ts';
import { CLI } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

const ORIGIN = 'http://localhost:5173';

describe('the guide to the HTTP API @extended', () => {
  let dev: Program | undefined;
  after(() => dev?.end('SIGTERM'));

  it('names the option with which a web page may use `tidemark dev`', async () => {
    expect(readFileSync(join(ROOT, 'docs/guides/http.md'), 'utf8')).to.contain(`--allow-origin ${ORIGIN}`);
    const options = ['--port', '0', '--kafka-port', '0', '--allow-origin', ORIGIN, '-o', 'json'];
    dev = new Program([process.execPath, CLI, 'dev', ...options], ROOT);
    await dev.until(() => dev!.lines.length > 0);
    const http = new HttpClient(
      (JSON.parse(dev.lines[0]!) as { addresses: { CLIENT: string } }).addresses.CLIENT,
    );
    const statusFor = async (origin: string) =>
      (await http.post('/v1/topics/page/records', '1', { origin })).status;
    expect([await statusFor(ORIGIN), await statusFor('http://localhost:1')]).to.deep.equal([200, 403]);
    http.close();
  });
});
