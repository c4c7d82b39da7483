// An npm project in a temporary directory, with the published packages installed from their tarballs. Other
// packages are copied from this repository, so that npm downloads nothing.
import { execFile } from 'node:child_process';
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { cleanEnvironment } from '@tidemark/launcher';

export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const PUBLISHED = ['tidemark', '@tidemark/client', '@tidemark/testing'];
const run = promisify(execFile);

interface LockedPackage {
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

/** By path, such as `node_modules/a/node_modules/b`. */
type Lock = Readonly<Record<string, LockedPackage | undefined>>;

export class InstalledProject {
  readonly folder: string;

  private constructor(folder: string) {
    this.folder = folder;
  }

  /** `extra`: additional packages of this repository that the project needs, such as types. */
  static async create(extra: readonly string[]): Promise<InstalledProject> {
    const project = new InstalledProject(await mkdtemp(join(tmpdir(), 'tidemark-project-')));
    try {
      await project.#install(extra);
      return project;
    } catch (error) {
      await project.dispose();
      throw error;
    }
  }

  async #install(extra: readonly string[]): Promise<void> {
    const { folder } = this;
    const tarballs = join(folder, 'tarballs');
    await run(process.execPath, [join(ROOT, 'tools/build/pack.js'), tarballs], { cwd: ROOT });
    const published = join(tarballs, 'packages');
    const manifests = PUBLISHED.map(async (name) => {
      const text = await readFile(join(published, name, 'package.json'), 'utf8');
      return JSON.parse(text) as { readonly dependencies: Readonly<Record<string, string>> };
    });
    const needed = (await Promise.all(manifests)).flatMap(({ dependencies }) => Object.keys(dependencies));
    // A published package that another one needs comes from its tarball.
    const others = needed.filter((name) => !PUBLISHED.includes(name));
    await copyPackages(folder, others, extra);
    const files = (await readdir(tarballs)).filter((file) => file.endsWith('.tgz'));
    const quiet = ['--no-audit', '--no-fund', '--cache', join(folder, 'npm-cache')];
    await this.run('npm', [
      ...['install', '--offline', '--ignore-scripts', ...quiet],
      ...files.map((file) => join(tarballs, file)),
    ]);
  }

  /**
   * Resolves with stdout. Rejects if the command fails. The path contains the commands of installed packages.
   */
  async run(command: string, args: readonly string[], environment: NodeJS.ProcessEnv = {}): Promise<string> {
    const path = `${join(this.folder, 'node_modules/.bin')}:${process.env['PATH'] ?? ''}`;
    try {
      const { stdout } = await run(command, args, {
        cwd: this.folder,
        env: { ...cleanEnvironment(), PATH: path, ...environment },
        timeout: 240_000,
      });
      return stdout;
    } catch (error) {
      const { stdout = '', stderr = '' } = error as { readonly stdout?: string; readonly stderr?: string };
      throw new Error(`${command} ${args.join(' ')} failed:\n${stdout}${stderr}`, { cause: error });
    }
  }

  async write(file: string, text: string): Promise<void> {
    await writeFile(join(this.folder, file), text);
  }

  async dispose(): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** Copies the packages and all their dependencies, with a lock file, so that npm considers them installed. */
async function copyPackages(
  folder: string,
  names: readonly string[],
  extra: readonly string[],
): Promise<void> {
  const lock = JSON.parse(await readFile(join(ROOT, 'package-lock.json'), 'utf8')) as { packages: Lock };
  const paths = new Set<string>();
  const add = (from: string, name: string): void => {
    const path = locate(lock.packages, from, name);
    if (path === undefined || paths.has(path)) return;
    paths.add(path);
    const { dependencies, optionalDependencies } = lock.packages[path]!;
    for (const each of Object.keys({ ...dependencies, ...optionalDependencies })) add(path, each);
  };
  for (const name of [...names, ...extra]) add('', name);
  for (const path of paths) {
    const from = join(ROOT, path);
    // Nested packages are copied separately if they are needed.
    const filter = (source: string): boolean => source === from || !source.endsWith('/node_modules');
    await cp(from, join(folder, path), { recursive: true, filter }).catch((error: unknown) => {
      // Prebuilt files for other platforms are not installed.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      paths.delete(path);
    });
  }
  // Without the links to their commands npm would install the packages again.
  await cp(join(ROOT, 'node_modules/.bin'), join(folder, 'node_modules/.bin'), {
    recursive: true,
    verbatimSymlinks: true,
  });
  // npm removes packages that neither the project nor another package depends on.
  const devDependencies = Object.fromEntries(extra.map((name) => [name, '*']));
  const project = { name: 'project', version: '1.0.0', devDependencies };
  const packages = Object.fromEntries([...paths].map((path) => [path, lock.packages[path]]));
  const locked = { ...project, lockfileVersion: 3, requires: true, packages: { '': project, ...packages } };
  await writeFile(join(folder, 'package.json'), JSON.stringify({ ...project, private: true }));
  await writeFile(join(folder, 'package-lock.json'), JSON.stringify(locked));
}

/**
 * Finds a package like Node.js, in the nearest `node_modules`. Returns undefined for an optional package that
 * is not in the lock file.
 */
function locate(packages: Lock, from: string, name: string): string | undefined {
  for (let at = from; ; at = at.slice(0, Math.max(0, at.lastIndexOf('/node_modules/')))) {
    const path = `${at === '' ? '' : `${at}/`}node_modules/${name}`;
    if (packages[path] !== undefined) return path;
    if (at === '') return undefined;
  }
}
