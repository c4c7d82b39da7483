// Builds the examples of `examples/` as docs/guides/clients.md says: with nothing but the protos and the packages of the language.
import { execFile } from 'node:child_process';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../..', import.meta.url));
const PROTOS = join(root, 'proto');
const FILES = ['records', 'types'].map((name) => join(PROTOS, `tidemark/v1/${name}.proto`));
/** Debian's, which finds the packages that were installed with apt. */
export const PYTHON = '/usr/bin/python3';

interface Example {
  /** Commands that must succeed. The example is skipped if one of them does not. */
  readonly needs: readonly (readonly string[])[];
  /** Builds the example in an empty folder, and returns the command that starts it. */
  readonly build: (folder: string) => Promise<readonly string[]>;
}

const protoc = (...args: readonly string[]) => run('protoc', ['-I', PROTOS, ...args, ...FILES]);

export const examples: Readonly<Record<string, Example>> = {
  python: {
    needs: [
      [PYTHON, '-c', 'import grpc'],
      ['protoc', '--version'],
      ['which', 'grpc_python_plugin'],
    ],
    async build(folder) {
      await protoc(
        `--python_out=${folder}`,
        `--grpc_out=${folder}`,
        '--plugin=protoc-gen-grpc=/usr/bin/grpc_python_plugin',
      );
      await copyFile(join(root, 'examples/python/orders.py'), join(folder, 'orders.py'));
      return [PYTHON, join(folder, 'orders.py')];
    },
  },
  go: {
    needs: [
      ['go', 'version'],
      ['protoc', '--version'],
    ],
    async build(folder) {
      const env = {
        ...process.env,
        GOBIN: join(folder, 'bin'),
        PATH: `${folder}/bin:${process.env['PATH']}`,
      };
      const go = (...args: readonly string[]) => run('go', args, { cwd: folder, env });
      await go('install', 'google.golang.org/protobuf/cmd/protoc-gen-go@latest');
      await go('install', 'google.golang.org/grpc/cmd/protoc-gen-go-grpc@latest');
      const out = [`--go_out=${folder}`, `--go-grpc_out=${folder}`];
      await run('protoc', ['-I', PROTOS, ...out, ...FILES], { env });
      await copyFile(join(root, 'examples/go/main.go'), join(folder, 'main.go'));
      await go('mod', 'init', 'orders').catch(() => undefined);
      await go('mod', 'tidy');
      await go('build', '-o', 'client');
      return [join(folder, 'client')];
    },
  },
  java: {
    needs: [
      ['java', '-version'],
      ['mvn', '-v'],
    ],
    async build(folder) {
      for (const name of ['pom.xml', 'Orders.java']) {
        await copyFile(join(root, 'examples/java', name), join(folder, name));
      }
      const goals = ['compile', 'dependency:copy-dependencies', '-DoutputDirectory=target/libs'];
      await run('mvn', ['-q', '-B', `-Dprotos=${PROTOS}`, ...goals], { cwd: folder });
      return ['java', '-cp', `${folder}/target/classes:${folder}/target/libs/*`, 'Orders'];
    },
  },
};

export async function isAvailable({ needs }: Example): Promise<boolean> {
  const results = await Promise.allSettled(needs.map(([command, ...args]) => run(command!, args)));
  return results.every(({ status }) => status === 'fulfilled');
}

/** Runs an example against a broker with the topic `orders`, and returns which orders it has processed. */
export async function processed([command, ...args]: readonly string[], address: string): Promise<string[]> {
  const { stdout } = await run(command!, [...args, address], { timeout: 240_000 });
  return stdout.split('\n').flatMap((line) => /^processing (.*)$/.exec(line)?.[1] ?? []);
}
