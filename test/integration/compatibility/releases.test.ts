// This version reads the data and the bucket of every release, and keeps its API.
// test/compatibility/README.md says what to do after a failure.
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { VERSION } from '@tidemark/core';
import type { Content, Step } from '../../compatibility/content.ts';
import { CONTENTS, partsOf } from '../../compatibility/contents.ts';
import { AFTER_CRASH_MS, CRASHED_CONTENTS } from '../../compatibility/crashed-node.ts';
import {
  CLUSTER_ID,
  DAY_MS,
  FixtureNode,
  MINUTE_MS,
  WRITTEN_AT_MS,
} from '../../compatibility/fixture-node.ts';
import {
  BUF,
  EXPORT_REPORTS,
  listReleases,
  PROTOS,
  RELEASES,
  REPOSITORY,
  unpack,
} from '../../compatibility/releases.ts';

const SOON_MS = WRITTEN_AT_MS + 10 * MINUTE_MS;
const LATER_MS = WRITTEN_AT_MS + 2 * DAY_MS;

const temporaryFolder = (): string => mkdtempSync(join(tmpdir(), 'tidemark-compatibility-'));

/** `ENTRY_POINT NAME` for each name in an `exports.txt`. A value can also serve as a type. */
function exportsIn(file: string): { readonly listed: string[]; readonly usable: string[] } {
  const listed = readFileSync(file, 'utf8')
    .split('\n\n')
    .flatMap((section) => {
      const [entryPoint, ...names] = section.trim().split('\n  ');
      return names.map((name) => `${entryPoint} ${name}`);
    });
  return { listed, usable: [...listed, ...listed.map((line) => line.replace(' ', ' type '))] };
}

/** Declares a suite whose tests share a node. An error in its log fails the suite. */
function withNode(
  title: string,
  start: () => Promise<FixtureNode>,
  tests: readonly (readonly [name: string, run: Step])[],
): void {
  describe(title, () => {
    let node: FixtureNode | undefined;
    before(async () => void (node = await start()));
    after(() => node?.close());
    for (const [name, run] of tests) it(`finds ${name}`, () => run(node!));
    it('logs no error', () => {
      expect(node!.server.log.filter(({ level }) => level === 'error')).to.deep.equal([]);
    });
  });
}

function readsData(fixtures: string, contents: readonly Content[], crashed: typeof CRASHED_CONTENTS): void {
  const checks = (chosen: typeof CRASHED_CONTENTS) => chosen.map(({ name, check }) => [name, check] as const);
  let [original, restored] = ['', ''];
  before(() => {
    [original, restored] = [temporaryFolder(), temporaryFolder()];
    unpack('data', fixtures, original);
    for (const folder of [original, restored]) unpack('bucket', fixtures, folder);
  });
  after(() => {
    for (const folder of [original, restored]) rmSync(folder, { recursive: true, force: true });
  });

  withNode(
    'a node that starts on the data directory',
    () => FixtureNode.start(original, SOON_MS),
    checks(contents),
  );
  withNode(
    'that node, two days later',
    () => FixtureNode.start(original, LATER_MS),
    contents.flatMap(({ name, checkLater }) =>
      checkLater === undefined ? [] : [[name, checkLater] as const],
    ),
  );
  withNode('an empty node that restores the bucket', () => FixtureNode.start(restored, SOON_MS), [
    [
      'a complete backup',
      async ({ admin }) => {
        const restore = await admin.cluster.restore({ sourceCluster: CLUSTER_ID });
        expect(restore.result, JSON.stringify(restore)).to.equal('restored');
      },
    ],
    ...checks(contents.filter(({ isInBucket }) => isInBucket)),
  ]);
  if (crashed.length === 0) return;
  withNode(
    'a node that starts after a power failure',
    () => {
      unpack('crashed', fixtures, original);
      return FixtureNode.start(join(original, 'crashed'), AFTER_CRASH_MS);
    },
    checks(crashed),
  );
}

const releases = listReleases();
expect(releases, 'releases with fixtures').not.to.have.length(0);

for (const release of releases) {
  describe(`the fixtures of ${release}`, () => {
    const fixtures = join(RELEASES, release);

    const expectNoBreakingChange = (...options: string[]): void => {
      const args = ['breaking', '--against', join(fixtures, PROTOS), ...options];
      const { status, stdout, stderr } = spawnSync(BUF, args, {
        cwd: join(REPOSITORY, 'proto'),
        encoding: 'utf8',
      });
      expect(status, stdout + stderr).to.equal(0);
    };

    it('have public protos that the current ones only extend', () => expectNoBreakingChange());

    it('have internal protos that are wire-compatible with the current ones', () => {
      const breaking = { use: ['WIRE', 'RPC_NO_DELETE', 'PACKAGE_SERVICE_NO_DELETE'] };
      expectNoBreakingChange('--config', JSON.stringify({ version: 'v2', breaking }));
    });

    it('list only names that the libraries still export', () => {
      for (const [name, report] of Object.entries(EXPORT_REPORTS)) {
        const { usable } = exportsIn(join(REPOSITORY, report));
        const { listed } = exportsIn(join(fixtures, name));
        expect(listed).not.to.have.length(0);
        expect(listed.filter((line) => !usable.includes(line))).to.deep.equal([]);
      }
    });

    describe('have data that this version reads @extended', () =>
      readsData(fixtures, partsOf(release, CONTENTS), partsOf(release, CRASHED_CONTENTS)));
  });
}

describe(`new fixtures of ${VERSION} @extended`, () => {
  const fixtures = join(tmpdir(), `tidemark-new-fixtures-${process.pid}`);
  before(() =>
    promisify(execFile)(
      process.execPath,
      ['--import=tsx', '--conditions=@tidemark/source', 'test/compatibility/write-fixtures.ts', fixtures],
      { cwd: REPOSITORY },
    ),
  );
  after(() => rmSync(fixtures, { recursive: true, force: true }));
  readsData(fixtures, CONTENTS, CRASHED_CONTENTS);
});
