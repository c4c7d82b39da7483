// Decides which profile a command uses: the one that is named, or else the one in the working directory, or
// else the one that `tidemark profile use` has selected.
import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { CommandIo } from '../command-context.ts';
import { usageFailure } from '../exit.ts';
import { LOCAL_PROFILE, readProfile, type Profile } from './profile-file.ts';
import { isProfileName, ProfileStore } from './profile-store.ts';

export interface FoundProfile extends Profile {
  /** A value for `--profile`. */
  readonly name: string;
  readonly path: string;
}

interface Lookup {
  /** The name or path from `--profile`. */
  readonly name?: string | undefined;
  /** The addresses from `--brokers` or its variable. */
  readonly brokers?: readonly string[] | undefined;
  readonly directory?: string;
}

export function findProfile(
  environment: CommandIo['environment'],
  { name: named = environment['TIDEMARK_PROFILE'] || undefined, brokers, directory = '.' }: Lookup = {},
): FoundProfile | undefined {
  // Rejects an empty name, so that a script with an unset variable does not fall back to another profile and
  // change the wrong cluster.
  if (named === '') throw usageFailure('--profile is empty');
  const store = new ProfileStore(environment);
  const name = named ?? (existsSync(resolve(directory, LOCAL_PROFILE)) ? LOCAL_PROFILE : store.current());
  if (name === undefined) return undefined;
  const path = isProfileName(name) ? store.path(name) : resolve(directory, name);
  const profile = { name, path, ...readProfile(path) };
  if (named !== undefined) return profile;
  const foreign = brokers?.filter((address) => !profile.brokers.includes(address)) ?? [];
  // None of the given brokers is in the profile, so the command is meant for another cluster, which must not
  // receive the profile's credentials.
  if (foreign.length === brokers?.length) return undefined;
  if (foreign.length > 0) {
    throw usageFailure(
      `the profile ${name} has some of these brokers, but lacks ${foreign.join(', ')}, which would get its login too`,
      `if they are one cluster, add --profile ${name}`,
    );
  }
  if (name === LOCAL_PROFILE) requirePrivate(path);
  return profile;
}

/**
 * A profile in a cloned repository or a shared folder could send the user's token to any address. Such a file
 * is readable by others, so it is used only if it is named.
 */
function requirePrivate(path: string): void {
  if (process.platform === 'win32' || (statSync(path).mode & 0o077) === 0) return;
  throw usageFailure(
    `other users have access to ${path}, so it is not used automatically`,
    `if it is yours, run \`chmod 600 ${LOCAL_PROFILE}\`, or add --profile ${LOCAL_PROFILE}`,
  );
}
