// Provides a built checkout of the version that the upgrade test starts from.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Skipped } from '@tidemark/harness';
import { cliOf } from '@tidemark/launcher';
import { REPOSITORY, run } from '../deploy/compose/steps.js';

const git = (...args) => spawnSync('git', args, { cwd: REPOSITORY, encoding: 'utf8' }).stdout?.trim() ?? '';

/**
 * The tag of a release. In a clone without it, the commit that has written the fixtures of the release, which
 * has the same formats. Throws `Skipped` if the clone has neither.
 */
function commitOfRelease(version) {
  const tagged = git('rev-parse', '--quiet', '--verify', `refs/tags/v${version}`);
  if (tagged !== '') return tagged;
  // The oldest commit of a shallow clone seems to add every file, and has no parent.
  const [commit, parent] = git(
    'log',
    '-1',
    '--format=%H %P',
    '--',
    `test/compatibility/releases/${version}`,
  ).split(' ');
  if (parent !== undefined) return commit;
  throw new Skipped(
    `this clone does not have the commit of ${version}: run \`git fetch --unshallow\`, or use --from`,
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
