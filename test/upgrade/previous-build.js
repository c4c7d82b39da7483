// The version that the upgrade suites start from: its built checkout, its client and its level.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { option, Skipped } from '@tidemark/harness';
import { cliOf } from '@tidemark/launcher';
import { REPOSITORY, run } from '../deploy/compose/steps.js';

const git = (...args) => spawnSync('git', args, { cwd: REPOSITORY, encoding: 'utf8' }).stdout?.trim() ?? '';

export const fromOption = option
  .text('version', 'a release, a commit, or the path of a built checkout')
  .default('0.1.0');

/** The commits of the releases that have no tag. */
const UNTAGGED = { '0.1.0': 'b3ee540026eb3056f01c8aafaed4c6d80b53a396' };

/** Throws `Skipped` if the clone does not have the commit. */
function commitOfRelease(version) {
  const commit = git(
    'rev-parse',
    '--quiet',
    '--verify',
    `${UNTAGGED[version] ?? `refs/tags/v${version}`}^{commit}`,
  );
  if (commit !== '') return commit;
  throw new Skipped(
    `this clone does not have the commit of ${version}: run \`git fetch --unshallow --tags\`, or use --from`,
  );
}

/**
 * Returns the path of the checkout.
 * @param {string} from  a release or a commit of this repository, which is built in `folder`, or the path of a checkout that is built already
 */
export async function previousBuild(from, folder, signal) {
  if (existsSync(cliOf(from))) return resolve(from);
  const commit = /^\d+\.\d+\.\d+$/.test(from) ? commitOfRelease(from) : from;
  const checkout = join(folder, 'previous');
  const archive = `${checkout}.tar`;
  mkdirSync(checkout);
  await run(['git', 'archive', '--output', archive, commit], { signal, cwd: REPOSITORY });
  await run(['tar', '-xf', archive], { signal, cwd: checkout });
  await run(['make', 'build'], { signal, cwd: checkout });
  return checkout;
}

/** Imports the `@tidemark/client` of a built checkout. */
export const clientOf = (checkout) =>
  import(pathToFileURL(join(checkout, 'packages/client/dist/index.js')).href);

/** Returns the cluster's `metadata.version`. */
export async function levelOf(admin) {
  const { features } = await admin.cluster.describe();
  return features.find(({ name }) => name === 'metadata.version').level;
}
