// Follows the section "Push jobs to a URL" of the guide to webhooks in a shell, as a reader does.
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { freePorts } from '@tidemark/launcher';
import { startCluster } from '@tidemark/testing';
import { Program } from '../../clients/program.ts';
import { CLI } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

describe('the guide to pushing jobs @extended', () => {
  const cleanUp: (() => unknown)[] = [];
  afterEach(async () => {
    for (const step of cleanUp.splice(0).reverse()) await step();
  });

  it('prints what it shows', async () => {
    const cluster = await startCluster();
    const reservation = new AbortController();
    const ports = await freePorts(1, reservation.signal);
    const folder = mkdtempSync(join(tmpdir(), 'tidemark-push-'));
    cleanUp.push(
      () => reservation.abort(),
      () => cluster.stop(),
      () => rmSync(folder, { recursive: true }),
    );
    const section = readFileSync(join(ROOT, 'docs/guides/webhooks.md'), 'utf8')
      .split('\n## Push jobs to a URL\n')[1]!
      .split('\n## ')[0]!
      .replaceAll('8080', String(ports[0]));
    const block = (language: string): string => section.split(`\`\`\`${language}\n`)[1]!.split('\n```')[0]!;
    const lines = block('console').split('\n');
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
    writeFileSync(join(folder, 'receiver.mjs'), block('js'));
    writeFileSync(join(folder, 'tidemark'), `#!/bin/sh\nexec '${process.execPath}' '${CLI}' "$@"\n`, {
      mode: 0o755,
    });

    const script = [
      'set -eo pipefail',
      `trap 'kill $(jobs -p); wait' EXIT`,
      'npm() { :; }',
      ...lines.filter((line) => line.startsWith('$ ')).map((line) => line.slice(2)),
    ];
    const shell = new Program(['bash', '-c', script.join('\n')], folder, {
      PATH: `${folder}:${process.env['PATH']}`,
      TIDEMARK_BROKERS: cluster.brokers.join(),
    });
    cleanUp.push(() => shell.end('SIGTERM'));
    expect(await shell.end(), shell.stderr).to.equal(0);
    expect(shell.lines.at(-1)).to.equal(lines.at(-1));
    expect(readFileSync(join(folder, 'push.log'), 'utf8')).to.include('mail-1001  attempt 1  completed');
  });
});
