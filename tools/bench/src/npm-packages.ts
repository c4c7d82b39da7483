// Installs the libraries of other systems, which are not dependencies of the repository.
import { outputOf } from './child.ts';

const MAX_INSTALL_MS = 300_000;

/** Runs no install scripts. */
export async function installPackages(folder: string, packages: readonly string[]): Promise<void> {
  const args = ['install', '--prefix', folder, '--ignore-scripts', '--no-audit', '--no-fund', ...packages];
  await outputOf('npm', args, MAX_INSTALL_MS);
}
