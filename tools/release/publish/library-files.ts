// Builds the libraries for Python and Go for a release. It needs `make client-tools`, and no network.
import { execFileSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CLIENTS, go, PYTHON } from '../../../test/clients/toolchains.ts';

const GO_IMPORTS = /^import (?:\([^)]*\)|.*)/gm;

/** Writes the source distribution, and the wheel that is built from it, to the folder `output`. */
export function writePythonPackage(output: string): void {
  execFileSync(PYTHON, ['-m', 'build', '--no-isolation', '--outdir', output, join(CLIENTS, 'python')], {
    stdio: 'pipe',
  });
}

/**
 * Writes an archive of the Go module, renamed to `path`, and of its module `otel` to the folder `output`. Go
 * downloads a module from the repository that its path names, which only the owner knows. Rejects if the
 * renamed module does not compile.
 */
export async function writeGoModule(
  path: string,
  version: string,
  scratch: string,
  output: string,
): Promise<void> {
  const name = `tidemark-go-${version}`;
  const folder = join(scratch, name);
  // The tests and scripts need the rest of the repository.
  cpSync(join(CLIENTS, 'go'), folder, { recursive: true, filter: (file) => !/(_test\.go|\.sh)$/.test(file) });
  for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    if (!/\.(go|md)$/.test(file)) continue;
    // Other strings begin in the same way, such as the names of the protos.
    const text = readFileSync(join(folder, file), 'utf8')
      .replace(GO_IMPORTS, (imports) => imports.replace(/"tidemark(?=["/])/g, `"${path}`))
      .replace(/^go mod edit -replace tidemark=.*/m, `go get ${path}@v${version}`)
      .replace(/^go mod edit -replace tidemark\/otel=.*/m, `go get ${path}/otel@v${version}`);
    writeFileSync(join(folder, file), text);
  }
  await go(folder, 'mod', 'edit', `-module=${path}`);
  // Users' builds ignore the replacement, and download the library of the same version.
  await go(
    join(folder, 'otel'),
    ...`mod edit -module=${path}/otel -droprequire=tidemark -dropreplace=tidemark`.split(' '),
    `-require=${path}@v${version}`,
    `-replace=${path}=../`,
  );
  for (const module of [folder, join(folder, 'otel')]) {
    await go(module, 'fmt', './...');
    await go(module, 'build', './...');
  }
  execFileSync('tar', ['-czf', join(output, `${name}.tar.gz`), '-C', scratch, name]);
}
