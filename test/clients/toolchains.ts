// Builds and starts programs that use the libraries in clients/. It needs what `make client-tools` installs,
// and no network.
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Program } from './program.ts';

/** The variable names a copy into which a test has planted a mistake. */
export const CLIENTS =
  process.env['TIDEMARK_CLIENTS_COPY'] ?? fileURLToPath(new URL('../../clients', import.meta.url));
const VENV = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'tidemark/client-tools');
export const PYTHON = join(VENV, 'bin/python');
/** Python imports the library from its sources, so a test never runs an outdated copy. */
export const PYTHON_VARIABLES = { PYTHONPATH: join(CLIENTS, 'python/src'), PYTHONUNBUFFERED: '1' };
export const GO_VARIABLES = { CGO_ENABLED: '0', GOPROXY: 'off', GOTOOLCHAIN: 'local' };

export type LibraryLanguage = 'python' | 'go';

export function go(cwd: string, ...args: readonly string[]): Promise<unknown> {
  const env = { ...process.env, ...GO_VARIABLES };
  return promisify(execFile)('go', args, { cwd, env });
}

export async function hasClientTools(): Promise<boolean> {
  const [listing] = await Promise.allSettled([go(join(CLIENTS, 'go'), 'list', '-deps', '.')]);
  return listing.status === 'fulfilled' && existsSync(join(VENV, 'complete'));
}

/**
 * Builds a program in the new folder `folder`, and returns the function that starts it. `source` is the text
 * of its only file, or the texts of several files by name. Python runs `app.py`.
 */
export async function buildProgram(
  language: LibraryLanguage,
  source: string | Readonly<Record<string, string>>,
  folder: string,
): Promise<(...args: readonly string[]) => Program> {
  mkdirSync(folder);
  const files = typeof source === 'string' ? { [language === 'go' ? 'main.go' : 'app.py']: source } : source;
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  if (language === 'python')
    return (...args) => new Program([PYTHON, 'app.py', ...args], folder, PYTHON_VARIABLES);
  await createGoModule(
    folder,
    Object.values(files).some((text) => text.includes('"tidemark/otel"')),
  );
  await go(folder, 'build', '-ldflags=-s');
  return (...args) => new Program(['./app', ...args], folder);
}

/** Makes `folder` the module `app`, which can import the library, and with `traces` also `tidemark/otel`. */
export async function createGoModule(folder: string, traces = false): Promise<void> {
  // The library's own requirements stand in for `go mod tidy`, which needs the network.
  for (const file of ['go.mod', 'go.sum'])
    cpSync(join(CLIENTS, traces ? 'go/otel' : 'go', file), join(folder, file));
  await go(
    folder,
    'mod',
    'edit',
    '-module=app',
    '-require=tidemark@v0.0.0',
    `-replace=tidemark=${CLIENTS}/go`,
    ...(traces ? ['-require=tidemark/otel@v0.0.0', `-replace=tidemark/otel=${CLIENTS}/go/otel`] : []),
  );
}
