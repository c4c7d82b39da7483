// Builds the examples of `examples/` as docs/guides/clients.md says: with nothing but the protos and the
// packages of the language.
import { execFile } from 'node:child_process';
import { cp, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Program } from './program.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const GO_MODULE = join(ROOT, 'test/clients/go');
const PROTOS = ['-I', 'proto', 'proto/tidemark/v1/records.proto', 'proto/tidemark/v1/types.proto'];
/** Go uses only the packages that are on this machine already. */
const ENVIRONMENT = { ...process.env, CGO_ENABLED: '0', GOPROXY: 'off', GOTOOLCHAIN: 'local' };
/** Debian's, which finds the packages that were installed with apt. */
export const PYTHON = '/usr/bin/python3';

type Command = readonly string[];
export type Language = 'python' | 'go' | 'java' | 'node';

interface Example {
  /** Commands that must succeed. The example is skipped if one of them does not. */
  readonly needs: readonly Command[];
  /** Builds the example in a folder with its files and the protos. */
  readonly build: (folder: string) => Promise<unknown>;
  readonly command: (program: string) => Command;
}

const run = (cwd: string, [command, ...args]: Command) =>
  promisify(execFile)(command!, args, { cwd, env: ENVIRONMENT });

export const examples: Readonly<Record<string, Example>> = {
  python: {
    needs: [
      [PYTHON, '-c', 'import grpc'],
      ['protoc', '--version'],
      ['which', 'grpc_python_plugin'],
    ],
    build(folder) {
      const plugin = '--plugin=protoc-gen-grpc=/usr/bin/grpc_python_plugin';
      return run(folder, ['protoc', plugin, '--python_out=.', '--grpc_out=.', ...PROTOS]);
    },
    command: (program) => [PYTHON, `${program}.py`],
  },
  go: {
    needs: [
      ['go', '-C', GO_MODULE, 'list', '-deps', 'tool', 'google.golang.org/grpc'],
      ['protoc', '--version'],
    ],
    async build(folder) {
      await cp(GO_MODULE, folder, { recursive: true });
      await run(folder, ['go', 'mod', 'edit', '-module', 'orders']);
      await run(folder, ['go', 'build', '-o', 'bin/', 'tool']);
      const plugins = ['--plugin=bin/protoc-gen-go', '--plugin=bin/protoc-gen-go-grpc'];
      await run(folder, ['protoc', ...plugins, '--go_out=.', '--go-grpc_out=.', ...PROTOS]);
      await run(folder, ['go', 'build']);
    },
    command: (program) => ['./orders', program],
  },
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
