// Hooks for tests that check all libraries at the same time, so that they share the waiting and the faults.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildDrivers, LIBRARIES, type ConnectLibrary, type Library } from '../../clients/libraries.ts';
import type { LibraryClient } from '../../clients/library-client.ts';
import { hasClientTools } from '../../clients/toolchains.ts';
import { needs } from '../../requirements.ts';

/** All libraries, or the ones in the variable LIBRARY, such as `LIBRARY=go,node`. */
export const CHOSEN_LIBRARIES: readonly Library[] =
  process.env['LIBRARY']?.split(',').map((name) => {
    const library = LIBRARIES.find((each) => each === name);
    if (library === undefined) throw new Error(`LIBRARY has "${name}"; use ${LIBRARIES.join(', ')}`);
    return library;
  }) ?? LIBRARIES;

/**
 * Call this first in `describe`. Clients are killed after each test, and a failed test prints the logs of the
 * libraries that it names.
 */
export function useLibraries(libraries = CHOSEN_LIBRARIES): ConnectLibrary {
  const clients: [Library, LibraryClient][] = [];
  let folder: string;
  let connect: ConnectLibrary;
  before(async function () {
    folder = mkdtempSync(join(tmpdir(), 'tidemark-drivers-'));
    needs(this, 'client-tools', await hasClientTools());
    connect = await buildDrivers(folder, libraries);
  });
  afterEach(async function () {
    for (const [library, client] of clients.splice(0)) {
      await client.kill();
      if (this.currentTest?.err?.message.includes(`${library}: `) && client.program.stderr !== '')
        process.stderr.write(`${library} has logged:\n${client.program.stderr.slice(-1000)}\n`);
    }
  });
  after(() => rmSync(folder, { recursive: true }));
  return (library, settings) => {
    const client = connect(library, settings);
    clients.push([library, client]);
    return client;
  };
}

/** Rejects with the failures of all libraries. */
export async function forEachLibrary(
  check: (library: Library) => Promise<void>,
  libraries = CHOSEN_LIBRARIES,
): Promise<void> {
  const failures: string[] = [];
  await Promise.all(
    libraries.map((library) =>
      check(library).catch((error: unknown) => failures.push(`${library}: ${(error as Error).stack}`)),
    ),
  );
  if (failures.length > 0) throw new Error(failures.join('\n'));
}
