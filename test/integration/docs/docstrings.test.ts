// The published packages document everything that an application can call, with examples that compile.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as client from '@tidemark/client';
import * as admin from '@tidemark/client/admin';
import { expect } from 'chai';
import { publicDeclarations, type PublicDeclaration } from './public-api.ts';

const ROOT = join(import.meta.dirname, '../../..');
const ENTRY_POINTS = ['client/dist/index', 'client/dist/admin', 'testing/dist/index'];
const [CLIENT, ADMIN, TESTING] = ENTRY_POINTS.map((entry) =>
  JSON.stringify(join(ROOT, 'packages', `${entry}.js`)),
);

/** What an example may use without declaring it. */
const PRELUDE = `
import { ${Object.keys(client).join(', ')}, type QueueJob, type Tidemark } from ${CLIENT!};
import { ${Object.keys(admin)
  .filter((name) => !(name in client))
  .join(', ')} } from ${ADMIN!};
import { callWithJob, callWithRecord, startCluster, type TestCluster } from ${TESTING!};
declare const tidemark: Tidemark, admin: Admin, producer: Producer, consumer: Consumer, shareConsumer: ShareConsumer;
declare const cluster: TestCluster, error: unknown;
`;

const COMPILER_OPTIONS = {
  target: 'esnext',
  lib: ['esnext'],
  module: 'nodenext',
  types: ['node'],
  typeRoots: [join(ROOT, 'node_modules/@types')],
  strict: true,
  skipLibCheck: true,
  noEmit: true,
};

describe('docstrings of the published packages @extended', () => {
  let declarations: readonly PublicDeclaration[];
  const namesOf = (matches: (each: PublicDeclaration) => boolean): string[] =>
    declarations.filter(matches).map(({ name }) => name);

  before(() => {
    declarations = ENTRY_POINTS.flatMap((entry) =>
      publicDeclarations(join(ROOT, 'packages', `${entry}.d.ts`)),
    );
  });

  it('describe every class, function, method and getter', () => {
    // QueueCalls is not exported: applications reach it through `Admin.queues`.
    expect(namesOf(({ kind }) => kind === 'function')).to.include.members([
      'connect',
      'jsonSerializer',
      'QueueCalls.listJobs',
      'TestBroker.pid',
    ]);
    expect(namesOf(({ kind, description }) => kind !== 'other' && description === '')).to.deep.equal([]);
  });

  it('have an example for every class', () => {
    expect(namesOf(({ kind, examples }) => kind === 'class' && examples.length === 0)).to.deep.equal([]);
  });

  it('have examples that compile', () => {
    const folder = mkdtempSync(join(tmpdir(), 'tidemark-examples-'));
    try {
      writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions: COMPILER_OPTIONS }));
      for (const { name, examples } of declarations) {
        const blocks = examples.map((example) => `{\n${example}\n}\n`).join('');
        if (blocks !== '') writeFileSync(join(folder, `${name}.mts`), PRELUDE + blocks);
      }
      const compiler = join(ROOT, 'node_modules/typescript-native/bin/tsc');
      const { status, stdout, stderr } = spawnSync(process.execPath, [compiler], {
        cwd: folder,
        encoding: 'utf8',
      });
      expect(status, stdout + stderr).to.equal(0);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
