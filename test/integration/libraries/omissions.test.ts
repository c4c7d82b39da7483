// Checks that the scenarios can fail. Each test removes one protection from a library, and runs the scenario
// that promises it. Python and Go are changed in a copy, and Node while its module loads.
import { execFile } from 'node:child_process';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { temporaryFolder } from '../../../packages/server/broker/test/harness.ts';
import type { Library } from '../../clients/libraries.ts';
import { hasClientTools } from '../../clients/toolchains.ts';
import { needs } from '../../requirements.ts';
import { SUBJECTS } from './subjects.ts';

interface Omission {
  readonly library: Library;
  readonly name: string;
  readonly file: string;
  /** It must occur once in the file. */
  readonly find: string;
  readonly replace: string;
  /** A part of the scenario's promise. */
  readonly scenario: string;
  /** A part of the scenario's error. A library that does not build or start would fail in another way. */
  readonly error: string;
}

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

const OMISSIONS: readonly Omission[] = [
  {
    library: 'python',
    name: 'runs a suspect next to other records',
    file: 'clients/python/src/tidemark/_group_worker.py',
    find: 'gate as is_alone',
    replace: '__import__("contextlib").nullcontext(first.suspect) as is_alone',
    scenario: 'and not of its neighbors',
    error: 'to deeply equal',
  },
  {
    library: 'asyncio',
    name: "shows Tidemark's own headers",
    file: 'clients/python/src/tidemark/_records.py',
    find: 'if not header.key.startswith("tidemark.")',
    replace: '',
    scenario: 'exchanges headers',
    error: 'to deeply equal',
  },
  {
    library: 'go',
    name: 'does not ask the broker to count attempts',
    file: 'clients/go/consumer.go',
    find: 'CountAttempts: true',
    replace: 'CountAttempts: false',
    scenario: 'counts attempts across restarts',
    error: 'expected [ 1, 1, 1 ]',
  },
  {
    library: 'go',
    name: 'does not say that the add of a flow is a retry',
    file: 'clients/go/flow.go',
    find: 'request.RetryAgeMs = age.beginAttempt()',
    replace: 'age.beginAttempt()',
    scenario: 'never runs a flow twice',
    error: "[ 'child', 'job', 'child', 'job' ]",
  },
  {
    library: 'node',
    name: 'rounds large integers',
    file: 'packages/client/src/exact-json.ts',
    find: 'if (!hasUnsafeNumber(value)) return value;',
    replace: 'return value;',
    scenario: 'large integers and tombstones',
    error: 'to deeply equal',
  },
  {
    library: 'node',
    name: "takes a deserializer's RetryAfter for a final error",
    file: 'packages/client/src/connect/data-format.ts',
    find: 'if (thrown instanceof RetryAfter)',
    replace: 'if (false)',
    scenario: 'when a deserializer says',
    error: 'cannot be deserialized',
  },
];

/** Returns the variables with which the tests use the changed library. */
function plant({ library, file, find, replace }: Omission, folder: string): Record<string, string> {
  const parts = readFileSync(ROOT + file, 'utf8').split(find);
  expect(parts.length - 1, 'the number of places that the omission changes').to.equal(1);
  if (library === 'node')
    return { TIDEMARK_SOURCE_MUTANT: JSON.stringify({ path: ROOT + file, find, replace }) };
  const copy = join(folder, 'clients');
  cpSync(`${ROOT}clients`, copy, {
    recursive: true,
    filter: (path) => !/^[.]|^__pycache__$/.test(basename(path)),
  });
  writeFileSync(join(folder, file), parts.join(replace));
  return { TIDEMARK_CLIENTS_COPY: copy };
}

/** Returns the output of Mocha. */
function runScenario({ library, scenario }: Omission, variables: Record<string, string>): Promise<string> {
  const [group] = Object.entries(SUBJECTS).find(([, subjects]) =>
    subjects.some(({ scenarios }) => scenarios.some(({ promise }) => promise.includes(scenario))),
  )!;
  const args = [
    'node_modules/mocha/bin/mocha.js',
    `test/integration/libraries/${group}.test.ts`,
    '--fgrep',
    scenario,
  ];
  const env = { ...process.env, ...variables, LIBRARY: library };
  return new Promise((resolve) => {
    execFile(process.execPath, args, { cwd: ROOT, env }, (_, stdout) => resolve(stdout));
  });
}

describe('a scenario fails @extended', () => {
  let folder: string;
  before(async function () {
    needs(this, 'client-tools', await hasClientTools());
  });
  beforeEach(() => (folder = temporaryFolder()));
  afterEach(() => rmSync(folder, { recursive: true }));

  for (const omission of OMISSIONS)
    it(`if ${omission.library} ${omission.name}`, async () => {
      const output = await runScenario(omission, plant(omission, folder));
      expect(/^FAILED .*/m.exec(output)?.[0] ?? '', output).to.contain(omission.error);
    });
});
