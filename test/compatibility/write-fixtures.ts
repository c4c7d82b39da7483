// `make fixtures`: writes the fixtures of the current version, which every later version must read. An
// argument names another folder.
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { VERSION } from '@tidemark/core';
import { until } from '../eventually.ts';
import { CLI } from '../integration/start-server.ts';
import { CONTENTS } from './contents.ts';
import { writeCrashedNode } from './crashed-node.ts';
import { CLUSTER_ID, FixtureNode, WRITTEN_AT_MS } from './fixture-node.ts';
import { BUF, EXPORT_REPORTS, OUTBOX_SCHEMA, pack, PROTOS, RELEASES, REPOSITORY } from './releases.ts';

/** Background work that would take minutes happens at once, and the metadata log has snapshots. */
const EAGER = {
  'cluster.id': CLUSTER_ID,
  'metadata.log.max.record.bytes.between.snapshots': '4096',
  'log.cleaner.backoff.ms': '100',
  'log.flush.offset.checkpoint.interval.ms': '200',
  'log.retention.check.interval.ms': '100',
  'log.remote.upload.interval.ms': '2000',
  'log.segment.delete.delay.ms': '0',
  'remote.log.manager.task.interval.ms': '50',
  'remote.log.cleanup.delay.ms': '1',
};

/** A shorter host name could be part of any word. */
const MIN_HOST_NAME_LENGTH = 8;

function unreleasedFolder(): string {
  if (!readFileSync(join(REPOSITORY, 'CHANGELOG.md'), 'utf8').includes(`## ${VERSION} (unreleased)`))
    throw new Error(
      `CHANGELOG.md does not list ${VERSION} as unreleased, and the fixtures of a release never change. Raise the version first.`,
    );
  return join(RELEASES, VERSION);
}

function requireNothingLocal(folder: string): void {
  const local = [folder, REPOSITORY, ...[hostname()].filter(({ length }) => length >= MIN_HOST_NAME_LENGTH)];
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const path = join(folder, name);
    const bytes = statSync(path).isFile() ? readFileSync(path) : undefined;
    const found = local.find((text) => bytes?.includes(text));
    if (found !== undefined) throw new Error(`${name} contains ${found}, which belongs to this machine`);
  }
}

/** The keys of the backups that are complete. Undefined if a folder was deleted during the listing. */
function listBackups(folder: string): string[] | undefined {
  try {
    const keys = readdirSync(join(folder, 'bucket'), { recursive: true, encoding: 'utf8' });
    return keys.filter((key) => /\/backups=.*\/manifest$/.test(key));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Waits for two new backups, because the first one may have begun before this call. */
async function awaitBackup(folder: string): Promise<void> {
  const seen = new Set<string>();
  let before: number | undefined;
  await until(() => {
    const backups = listBackups(folder);
    if (backups === undefined) return false;
    for (const key of backups) seen.add(key);
    before ??= seen.size;
    return seen.size >= before + 2;
  });
}

async function writeContents(folder: string): Promise<void> {
  const node = await FixtureNode.start(folder, WRITTEN_AT_MS, EAGER);
  const results = await Promise.allSettled(CONTENTS.map((content) => content.write(node)));
  const backup = await Promise.allSettled([awaitBackup(folder)]);
  // The clients stay open, because closing them would end their transactions and jobs.
  const code = await node.server.stop();
  const failures = [...results, ...backup].flatMap((result, at) =>
    result.status === 'rejected'
      ? [new Error(CONTENTS[at]?.name ?? 'the backup', { cause: result.reason })]
      : [],
  );
  if (failures.length > 0) throw new AggregateError(failures, 'parts of the fixtures could not be written');
  if (code !== 0) throw new Error(`the node exited with ${code}:\n${node.server.stderr}`);
}

const fixtures = process.argv[2] ?? unreleasedFolder();
const folder = mkdtempSync(join(tmpdir(), 'tidemark-fixtures-'));
try {
  await writeContents(folder);
  await writeCrashedNode(join(folder, 'crashed'));
  requireNothingLocal(folder);
  mkdirSync(fixtures, { recursive: true });
  for (const name of ['data', 'bucket', 'crashed'] as const) pack(name, folder, fixtures);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
execFileSync(BUF, [
  'build',
  join(REPOSITORY, 'proto'),
  '--exclude-source-info',
  '-o',
  join(fixtures, PROTOS),
]);
for (const [name, report] of Object.entries(EXPORT_REPORTS))
  copyFileSync(join(REPOSITORY, report), join(fixtures, name));
writeFileSync(
  join(fixtures, OUTBOX_SCHEMA),
  execFileSync(process.execPath, [CLI, 'outbox', 'install', '--print']),
);
process.stdout.write(`wrote ${relative('.', fixtures)}\n`);
process.exit(0);
