// How a run ends: its last line, its exit code and what it leaves behind.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { needs } from '../../../test/requirements.ts';

const programWith = (body: string): string => `
  import { spawn } from 'node:child_process';
  import { writeFileSync } from 'node:fs';
  import { option, print, requirePrograms, runProgram } from '${new URL('../dist/index.js', import.meta.url).href}';
  const scenario = {
    summary: 'An example',
    options: { recordSizes: option.positive('in bytes').list().default([1]) },
    run: async (values, { folder, defer }) => { writeFileSync(folder + '/file', ''); ${body} },
  };
  await runProgram({ target: 'x', kind: 'tests', scenarios: { one: async () => ({ scenario }) } }, process.argv.slice(1));
`;

function run(body: string, args = ['one']) {
  const TMPDIR = mkdtempSync(join(tmpdir(), 'tidemark-harness-'));
  const command = ['--input-type=module', '-e', programWith(body), ...args];
  const options = { env: { PATH: process.env['PATH'], TMPDIR }, encoding: 'utf8', timeout: 120_000 } as const;
  const { status, stdout, stderr, error } = spawnSync(process.execPath, command, options);
  const isKept = readdirSync(TMPDIR).length > 0;
  rmSync(TMPDIR, { recursive: true });
  if (error !== undefined) throw error;
  return { status, stdout, stderr, isKept };
}

describe('a program of scenarios', () => {
  it('passes typed options, and reports the verdict', () => {
    const result = run('return { passed: true, detail: JSON.stringify(values) }', [
      'one',
      '--record-sizes=2,3',
    ]);
    expect(result).to.include({ status: 0, stdout: 'PASSED: {"recordSizes":[2,3]}\n', isKept: false });
  });

  it('shows help without running the scenario', () => {
    const { status, stdout } = run('return { passed: false }', ['one', '--help']);
    expect(status).to.equal(0);
    expect(stdout).to.match(/--record-sizes <n,\.\.\.> +in bytes \(default: 1\)/);
  });

  it('rejects invalid options, and lists the names after an unknown one @extended', () => {
    expect(run('', ['one', '--record-sizes=0']).status).to.equal(2);
    const { status, stderr } = run('', ['two']);
    expect(status).to.equal(2);
    expect(stderr).to.include('one  An example');
  });

  it('skips a scenario that needs a missing program', () => {
    expect(run('requirePrograms("sh", "no-such")')).to.include({
      status: 0,
      stdout: 'skipped: no-such is not installed\n',
    });
  });

  for (const [cause, body] of Object.entries({
    'its verdict': 'return { passed: false }',
    'an error in the background': 'Promise.reject(new Error("x")); await new Promise(() => {})',
    'an error in the cleanup': 'defer(() => { throw new Error("x") }); return { passed: true }',
  })) {
    it(`keeps the files of a test that fails by ${cause}`, () => {
      const result = run(body);
      expect(result).to.include({ status: 1, isKept: true });
      expect(result.stdout).to.match(/^kept: .*\nFAILED.*\n$/);
    });
  }

  it('cleans up after a signal @extended', function () {
    needs(this, 'linux', process.platform === 'linux');
    // The child shares stdout, so `run` times out unless it is killed.
    const result = run(`
      spawn('sleep', ['600'], { stdio: 'inherit' });
      defer(() => print('deferred'));
      process.kill(process.pid, 'SIGTERM');
      await new Promise(() => {});
    `);
    expect(result).to.include({ status: 143, stdout: 'deferred\nINTERRUPTED: SIGTERM\n', isKept: false });
  });
});
