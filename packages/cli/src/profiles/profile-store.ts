// The named profiles of a user: the files NAME.profile in ~/.config/tidemark/profiles. The file `current`
// next to them has the name that `tidemark profile use` has selected.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { CommandIo } from '../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../exit.ts';
import { formatProfile, type Profile } from './profile-file.ts';

const EXTENSION = '.profile';

/** A name has no dot or slash, which distinguishes it from a path. */
export const isProfileName = (text: string): boolean => /^\w[\w-]*$/.test(text);

export class ProfileStore {
  /** Undefined if the user has no home directory. */
  readonly #folder: string | undefined;

  constructor({ XDG_CONFIG_HOME = '', APPDATA = '', HOME = '' }: CommandIo['environment']) {
    const base = XDG_CONFIG_HOME || APPDATA || (HOME && join(HOME, '.config'));
    this.#folder = base === '' ? undefined : join(base, 'tidemark', 'profiles');
  }

  names(): readonly string[] {
    if (this.#folder === undefined || !existsSync(this.#folder)) return [];
    return readdirSync(this.#folder)
      .filter((file) => file.endsWith(EXTENSION))
      .map((file) => basename(file, EXTENSION))
      .sort();
  }

  /** Throws if there is no such profile. */
  path(name: string): string {
    if (this.names().includes(name)) return this.#file(name + EXTENSION);
    throw new CommandFailure(`there is no profile ${name}`, {
      exitCode: exitCodes.notFound,
      hint: 'list the profiles with `tidemark profile list`, and select one with `tidemark profile use NAME`',
    });
  }

  current(): string | undefined {
    if (this.#folder === undefined || !existsSync(this.#file('current'))) return undefined;
    return readFileSync(this.#file('current'), 'utf8').trim();
  }

  select(name: string): void {
    this.path(name);
    writeFileSync(this.#file('current'), `${name}\n`);
  }

  deselect(): void {
    rmSync(this.#file('current'), { force: true });
  }

  create(name: string, profile: Profile): void {
    if (!isProfileName(name))
      throw usageFailure(`"${name}" is not a name for a profile`, 'use letters, digits, _ and -');
    if (this.names().includes(name)) {
      throw new CommandFailure(`the profile ${name} exists and is not overwritten`, {
        hint: `edit ${this.path(name)}, or run \`tidemark profile delete ${name}\` first`,
      });
    }
    mkdirSync(this.#file('.'), { recursive: true, mode: 0o700 });
    writeFileSync(this.#file(name + EXTENSION), formatProfile(profile), { flag: 'wx', mode: 0o600 });
  }

  delete(name: string): void {
    const path = this.path(name);
    if (this.current() === name) this.deselect();
    rmSync(path);
  }

  #file(name: string): string {
    if (this.#folder === undefined)
      throw usageFailure('there is no folder for profiles', 'set HOME or XDG_CONFIG_HOME');
    return join(this.#folder, name);
  }
}
