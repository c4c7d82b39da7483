// The seed that last found each mutant. The file is checked in, because a search from seed 1 takes hours for
// all mutants.

import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { mutants } from './mutants.ts';

const FILE = new URL('../../mutant-seeds.json', import.meta.url);

type SeedsByName = Readonly<Record<string, number | undefined>>;

export const readLastSeeds = (): SeedsByName => JSON.parse(readFileSync(FILE, 'utf8')) as SeedsByName;

/** Also drops the seeds of mutants that no longer exist. */
export function writeLastSeed(mutant: string, seed: number): void {
  const seeds: SeedsByName = { ...readLastSeeds(), [mutant]: seed };
  const inOrder = Object.fromEntries(mutants.map(({ name }) => [name, seeds[name]]));
  // Another process may read the file at any time.
  const temporary = new URL(`${FILE.href}.${process.pid}`);
  writeFileSync(temporary, `${JSON.stringify(inOrder, undefined, 2)}\n`);
  renameSync(temporary, FILE);
}
