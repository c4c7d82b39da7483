// Types the commands of the guides to HTTP and to receiving webhooks against `tidemark dev`, and compares
// their output.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { Program } from '../../clients/program.ts';
import { needs } from '../../requirements.ts';
import { HttpClient } from '../http/http-client.ts';
import { CLI } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

const ORIGIN = 'http://localhost:5173';

describe('the guides to the HTTP API @extended', () => {
  let dev: Program | undefined;
  let address: string;
  let folder: string;

  before(async function () {
    needs(this, 'jq', spawnSync('bash', ['-c', 'curl --json {} --version && jq --version']).status === 0);
    folder = mkdtempSync(join(tmpdir(), 'tidemark-http-guide-'));
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
    const options = ['--port', '0', '--kafka-port', '0', '--allow-origin', ORIGIN, '-o', 'json'];
    dev = new Program([process.execPath, CLI, 'dev', ...options], folder);
    await dev.until(() => dev!.lines.length > 0);
    address = (JSON.parse(dev.lines[0]!) as { addresses: { CLIENT: string } }).addresses.CLIENT;
  });
  after(async () => {
    if (dev === undefined) return;
    await dev.end('SIGTERM');
    rmSync(folder, { recursive: true });
  });

  const guide = (name: string): string =>
    readFileSync(join(ROOT, 'docs/guides', name), 'utf8').replaceAll('127.0.0.1:19290', address);

  async function follow(text: string): Promise<void> {
    for (const [, name, code] of text.matchAll(/`(\w+\.mjs)`:\n\n```js\n([^]*?)^```$/gm))
      writeFileSync(join(folder, name!), code!);
    const lines = [...text.matchAll(/^```console\n([^]*?)\n```$/gm)].flatMap(([, block]) =>
      block!.split('\n'),
    );
    const commands = lines.filter((line) => line.startsWith('$ ')).map((line) => line.slice(2));
    const script = ['set -eo pipefail', `trap 'jobs -p | xargs -r kill -9' EXIT`, ...commands];
    const shell = new Program(['bash', '-c', script.join('\n')], folder, { no_proxy: '127.0.0.1' });
    expect(await shell.end(), shell.stderr).to.equal(0);
    expect(shell.lines).to.deep.equal(lines.filter((line) => !line.startsWith('$ ')));
  }

  it('print what they show', async () => {
    await follow(guide('http.md'));
    await follow(guide('webhooks.md').split('\n## Push jobs to a URL\n')[0]!);
  });

  it('name the option with which a web page may use `tidemark dev`', async () => {
    expect(guide('http.md')).to.contain(`--allow-origin ${ORIGIN}`);
    const http = new HttpClient(address);
    const statusFor = async (origin: string) =>
      (await http.post('/v1/topics/page/records', '1', { origin })).status;
    expect([await statusFor(ORIGIN), await statusFor('http://localhost:1')]).to.deep.equal([200, 403]);
    http.close();
  });
});
