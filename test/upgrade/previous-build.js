// Provides a built checkout of the version that the upgrade test starts from.
import { existsSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { cliOf } from '@tidemark/launcher';
import { REPOSITORY, run } from '../deploy/compose/steps.js';

/**
 * Returns the path of the checkout.
 * @param {string} from  a commit of this repository, which is built in `folder`, or the path of a checkout that is built already
 */
export async function previousBuild(from, folder, signal) {
  if (existsSync(cliOf(from))) return resolve(from);
  const checkout = join(folder, 'previous');
  const archive = `${checkout}.tar`;
  mkdirSync(checkout);
  await run(['git', 'archive', '--output', archive, from], { signal, cwd: REPOSITORY });
  await run(['tar', '-xf', archive], { signal, cwd: checkout });
  await run(['make', 'build'], { signal, cwd: checkout });
  return checkout;
}
