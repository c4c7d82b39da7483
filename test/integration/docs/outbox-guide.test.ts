// Runs the commands and the SQL of the guide to the outbox in a shell, as a reader does.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { findPostgres } from '@tidemark/harness';
import { startCluster } from '@tidemark/testing';
import { Program } from '../../clients/program.ts';
import { createPostgres } from '../outbox/outbox-fixture.ts';
import { CLI } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

describe('the guide to the outbox @extended', () => {
  const cleanUp: (() => unknown)[] = [];
  afterEach(async () => {
    for (const step of cleanUp.splice(0).reverse()) await step();
  });

  it('has commands that run', async function () {
    const postgres = await createPostgres(this);
    cleanUp.push(() => postgres.dispose());
    await postgres.start();
    await postgres.run('psql', ['-c', 'CREATE ROLE app; CREATE ROLE relay']);
    const cluster = await startCluster();
    cleanUp.push(() => cluster.stop());
    const page = readFileSync(join(ROOT, 'docs/guides/outbox.md'), 'utf8');
    const steps = [...page.matchAll(/```(sh|sql)\n([^`]*)```/g)]
      // This command needs a secure cluster, on which `secure.test.ts` runs it.
      .filter(([block]) => !block.includes('app create'))
      .map(([, language, text = '']) =>
        language === 'sh'
          ? text.replace(/resend.*/, '$& -y')
          : `psql -X -v ON_ERROR_STOP=1 "$DATABASE_URL" <<'SQL'\n${text}SQL`,
      );
    const script = [
      'set -e',
      `trap 'kill $(jobs -p); wait' EXIT`,
      // A background job has to be the command itself, so that the signal reaches it.
      ...steps.map((step) => step.replaceAll(/^tidemark /gm, `'${process.execPath}' '${CLI}' `)),
    ];
    const shell = new Program(['bash', '-c', script.join('\n')], cluster.folder, {
      PATH: `${findPostgres()!}:${process.env['PATH']}`,
      DATABASE_URL: postgres.url(),
      TIDEMARK_BROKERS: cluster.brokers.join(),
    });
    cleanUp.push(() => shell.end('SIGTERM'));
    expect(await shell.end(), shell.stderr).to.equal(0);
    expect(shell.lines.join('\n'))
      .to.include('ann {"id": 1001}')
      .and.include('healthy')
      .and.include('waiting for a relay again');
  });
});
