// Builds the examples of `examples/` as docs/guides/clients.md says: with nothing but the protos and the
// packages of the language.
import { execFile } from 'node:child_process';
import { cp, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Program } from './program.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

type Command = readonly string[];
export type Language = 'java' | 'node';

interface Example {
  /** Commands that must succeed. The example is skipped if one of them does not. */
  readonly needs: readonly Command[];
  /** Builds the example in a folder with its files and the protos. */
  readonly build: (folder: string) => Promise<unknown>;
  readonly command: (program: string) => Command;
}

const run = (cwd: string, [command, ...args]: Command) => promisify(execFile)(command!, args, { cwd });

export const examples: Readonly<Record<string, Example>> = {
  java: {
    needs: [
      ['java', '-version'],
      ['mvn', '-v'],
    ],
    build: (folder) => run(folder, ['mvn', '-q', '-B', 'compile', 'dependency:copy-dependencies']),
    command: (program) => [
      'java',
      '-cp',
      'target/classes:target/dependency/*',
      program[0]!.toUpperCase() + program.slice(1),
    ],
  },
  node: {
    needs: [],
    build: (folder) => symlink(join(ROOT, 'node_modules'), join(folder, 'node_modules')),
    command: (program) => [process.execPath, `${program}.mjs`],
  },
};

export async function isAvailable({ needs }: Example): Promise<boolean> {
  const results = await Promise.allSettled(needs.map((command) => run(ROOT, command)));
  return results.every(({ status }) => status === 'fulfilled');
}

/** Starts a program of an example, such as `['produce', 'orders']`, with these variables. */
export type StartProgram = (args: Command, variables: Readonly<Record<string, string>>) => Program;

/** Builds an example in a new folder below `parent`. */
export async function buildExample(language: Language, parent: string): Promise<StartProgram> {
  const { build, command } = examples[language]!;
  const folder = join(parent, language);
  await cp(join(ROOT, 'examples', language), folder, { recursive: true });
  await cp(join(ROOT, 'proto'), join(folder, 'proto'), { recursive: true });
  await build(folder);
  return ([program, ...args], variables) => new Program([...command(program!), ...args], folder, variables);
}
