// The health check of the image, against the HTTP listener of a node.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { HttpListener, type HealthReasons } from '@tidemark/broker';
import { needs } from '../../requirements.ts';

const DEPLOY = fileURLToPath(new URL('../../../deploy', import.meta.url));

/** Without programs in PATH, a script that starts one fails. */
const check = (url: string): Promise<string> =>
  new Promise((resolve) => {
    execFile(
      '/bin/bash',
      ['--norc', `${DEPLOY}/healthcheck.sh`],
      { env: { PATH: '/missing', READY_URL: url } },
      (error, stdout, stderr) => resolve(`${error?.code ?? 0} ${stdout}${stderr}`),
    );
  });

describe('the health check of the image @extended', () => {
  it('passes only for a ready node, says why not, and starts no program besides the shell', async function () {
    needs(this, 'linux', process.platform === 'linux');
    expect(readFileSync(`${DEPLOY}/Dockerfile`, 'utf8')).to.contain('CMD ["bash", "/app/healthcheck.sh"]');
    let reasons: HealthReasons | Promise<HealthReasons> = {};
    const listener = new HttpListener({
      readiness: { check: () => reasons },
      metrics: () => Promise.resolve({ contentType: '', text: '' }),
      onError: () => undefined,
      onNotAccepted: () => undefined,
    });
    const url = `http://127.0.0.1:${await listener.listen('127.0.0.1', 0)}/readyz`;
    try {
      expect(await check(url)).to.equal('0 {"status":"ready"}\n');
      reasons = { replicas: ' 200 are behind'.repeat(1_000) };
      expect(await check(url)).to.match(/^1 \{"status":"not ready".* 200 are behind/);
      reasons = new Promise(() => undefined);
      expect(await check(url)).to.equal(`1 ${url} did not respond within 2.5 s\n`);
    } finally {
      await listener.close();
    }
    expect(await check('http://[::1]:1/readyz')).to.match(/^1 .* accepts no connection/);
    expect(await check('localhost')).to.match(/^1 .* correct READY_URL/);
  });
});
