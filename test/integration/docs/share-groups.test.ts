// Runs all examples of docs/guides/share-groups.md in order, and compares their standard output with the
// page.
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { cleanEnvironment, CLI, startServer, type ServerProcess } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

/** A command with its output, or a program with the output in the next block. */
const EXAMPLE =
  /^\$ (?<command>.*)\n(?<shown>(?:(?!\$ |```).*\n)*)|^```js\n(?<program>[^]*?)^```\n(?:\n```text\n(?<printed>[^]*?)^```)?/gm;

describe('docs/guides/share-groups.md @extended', () => {
  let server: ServerProcess;

  before(async () => {
    server = await startServer({ settings: { 'group.initial.rebalance.delay.ms': '0' } });
  });
  after(() => server.dispose());

  it('has a working example for each concept', async () => {
    const page = await readFile(join(ROOT, 'docs/guides/share-groups.md'), 'utf8');
    const [table = '', ...sections] = page.split(/^## /m);
    const concepts = [...table.matchAll(/^\| \[(.+?)\]/gm)].map(([, name]) => name);
    expect(sections.map((section) => section.split('\n', 1)[0])).to.deep.equal(concepts);
    for (const section of sections) {
      const examples = [...section.matchAll(EXAMPLE)].map(({ groups }) => groups!);
      expect(examples, section).not.to.have.length(0);
      for (const { command, shown, program, printed = '' } of examples) {
        if (command === undefined) expect(await runProgram(program!), program).to.equal(printed);
        else expect(await runShell(command), command).to.equal(shown);
      }
    }
  });

  function runShell(command: string): Promise<string> {
    const script = `set -eo pipefail; tidemark() { "${process.execPath}" "${CLI}" "$@"; }; ${command}`;
    return run('bash', ['-c', script]);
  }

  function runProgram(code: string): Promise<string> {
    return run(process.execPath, [
      '--input-type=module',
      '-e',
      code.replaceAll('127.0.0.1:9290', server.address),
    ]);
  }

  async function run(file: string, args: readonly string[]): Promise<string> {
    const env = { ...cleanEnvironment(), TIDEMARK_BROKERS: server.address };
    return (await promisify(execFile)(file, args, { cwd: ROOT, env, timeout: 240_000 })).stdout;
  }
});
