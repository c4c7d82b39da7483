// The libraries that the shared tests control, and how to build and start their drivers.
import { readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { keepDependencies } from '../keep-dependencies.ts';
import type { Settings } from './driver-protocol.ts';
import { LibraryClient } from './library-client.ts';
import { Program } from './program.ts';
import { buildProgram } from './toolchains.ts';

/** The libraries that know only `tidemark.v1`. `python` is the blocking interface. */
export const THIN_LIBRARIES = ['asyncio', 'python', 'go'] as const;
export const LIBRARIES = [...THIN_LIBRARIES, 'node'] as const;
export type Library = (typeof LIBRARIES)[number];

export type ConnectLibrary = (library: Library, settings: Settings) => LibraryClient;

const DRIVERS = fileURLToPath(new URL('drivers', import.meta.url));
const TYPESCRIPT = new URL('../../tools/build/register-typescript.js', import.meta.url).href;
const NODE_MODULES = fileURLToPath(new URL('../../node_modules', import.meta.url));

const sourcesOf = (language: string): Record<string, string> =>
  Object.fromEntries(
    readdirSync(join(DRIVERS, language)).map((file) => [
      file,
      readFileSync(join(DRIVERS, language, file), 'utf8'),
    ]),
  );

/**
 * Returns Node's arguments for its driver. As in the published package, the library is bundled without its
 * dependencies, because a scenario would otherwise spend most of its time on loading modules.
 */
async function buildNodeDriver(folder: string): Promise<string[]> {
  const main = join(DRIVERS, 'node/main.ts');
  // A mistake is planted while the sources load.
  if (process.env['TIDEMARK_SOURCE_MUTANT'] !== undefined)
    return [`--import=${TYPESCRIPT}`, '--conditions=@tidemark/source', main];
  const outfile = join(folder, 'node.mjs');
  await build({
    entryPoints: [main],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node20.19',
    plugins: [keepDependencies],
  });
  symlinkSync(NODE_MODULES, join(folder, 'node_modules'));
  return [outfile];
}

/** Builds the drivers of `libraries` in `folder`. The caller must close or kill each client. */
export async function buildDrivers(
  folder: string,
  libraries: readonly Library[] = LIBRARIES,
): Promise<ConnectLibrary> {
  const python = await buildProgram('python', sourcesOf('python'), join(folder, 'python'));
  const go = libraries.includes('go')
    ? await buildProgram('go', sourcesOf('go'), join(folder, 'go'))
    : undefined;
  const node = libraries.includes('node') ? await buildNodeDriver(folder) : [];
  const starters: Record<Library, (settings: string) => Program> = {
    asyncio: (settings) => python('asyncio', settings),
    python: (settings) => python('blocking', settings),
    go: (settings) => go!(settings),
    node: (settings) => new Program([process.execPath, ...node, settings], folder),
  };
  return (library, settings) =>
    new LibraryClient(
      starters[library](JSON.stringify({ sendTimeoutMs: 120_000, closeTimeoutMs: 60_000, ...settings })),
    );
}
