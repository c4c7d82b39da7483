// Plants a mutant into its source file while a scripted test runs. That test must fail.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

interface RuleMutant {
  readonly name: string;
  readonly file: string;
  readonly find: string;
  readonly replace: string;
  /** A part of the title of the test that must fail. */
  readonly title: string;
}

/** The key is the path of the test's file. */
export type MutantsByTest = Readonly<Record<string, readonly RuleMutant[]>>;

/** Returns the output of the test. `tools/build/typescript-hooks.js` plants the mutant. */
function runWith({ file, find, replace, title }: RuleMutant, test: string): Promise<string> {
  const args = ['node_modules/mocha/bin/mocha.js', '--reporter=dot', '--fgrep', title, test];
  const env = {
    ...process.env,
    TIDEMARK_SOURCE_MUTANT: JSON.stringify({ path: ROOT + file, find, replace }),
  };
  return new Promise((resolve) => {
    execFile(process.execPath, args, { cwd: ROOT, env }, (_, stdout, stderr) => resolve(stdout + stderr));
  });
}

/** Defines one test for each mutant. */
export function itCatches(mutantsByTest: MutantsByTest): void {
  for (const [test, mutants] of Object.entries(mutantsByTest)) {
    for (const mutant of mutants) {
      it(`if ${mutant.name}`, async () => {
        const parts = readFileSync(ROOT + mutant.file, 'utf8').split(mutant.find);
        expect(parts.length - 1, 'the number of places that the mutant changes').to.equal(1);
        const output = await runWith(mutant, test);
        expect(output).to.match(/\d+ failing/);
        expect(output).not.to.match(/(Reference|Syntax)Error/);
      });
    }
  }
}
