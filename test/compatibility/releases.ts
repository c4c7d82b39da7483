// The files in the fixtures of a release.
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));
/** Has a folder for each release, named after its version. */
export const RELEASES = join(REPOSITORY, 'test/compatibility/releases');
export const BUF = join(REPOSITORY, 'node_modules/.bin/buf');
/** The protos without comments, as `buf build` writes them. */
export const PROTOS = 'protos.binpb';
/** The statement that installs the outbox in PostgreSQL. 0.1.0 has none. */
export const OUTBOX_SCHEMA = 'outbox.sql';
/** The reports of the published libraries in the repository, by their name in the fixtures. */
export const EXPORT_REPORTS = {
  'client-exports.txt': 'packages/client/exports.txt',
  'testing-exports.txt': 'packages/testing/exports.txt',
};

/** The versions that have fixtures. */
export const listReleases = (): string[] => readdirSync(RELEASES).filter((name) => /^\d/.test(name));

export type Archive = 'bucket' | 'crashed' | 'data';

export function pack(name: Archive, folder: string, fixtures: string): void {
  // The reserve of a data directory is a megabyte of noise, which a node writes again.
  execFileSync('tar', [
    '--numeric-owner',
    '--exclude=.reserve',
    '-czf',
    join(fixtures, `${name}.tgz`),
    '-C',
    folder,
    name,
  ]);
}

export function unpack(name: Archive, fixtures: string, folder: string): void {
  execFileSync('tar', ['--no-same-owner', '-xmzf', join(fixtures, `${name}.tgz`), '-C', folder]);
}
