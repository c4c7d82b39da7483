// A profile is a properties file, as for Kafka's clients, with the addresses of a cluster and the settings to
// log in. Its paths are relative to the file, so that a folder with a profile can be moved or mounted
// anywhere.
import { readFileSync, realpathSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseProperties } from '@tidemark/config';
import { parseBrokers } from '../command-context.ts';
import { usageFailure } from '../exit.ts';

/** Commands use the file with this name in the working directory. */
export const LOCAL_PROFILE = 'tidemark.profile';

const BROKERS = 'bootstrap.servers';

export interface Profile {
  readonly brokers: readonly string[];
  readonly config: Readonly<Record<string, string>>;
}

/** The result may contain a password, so write it with the mode 0600. */
export function formatProfile({ brokers, config }: Profile): string {
  const lines = Object.entries({ [BROKERS]: brokers.join(), ...config }).map(
    ([name, value]) => `${name}=${escapeValue(value)}\n`,
  );
  return `# A profile of the tidemark command. Keep it private. Paths are relative to this file.\n${lines.join('')}`;
}

const escapeValue = (value: string): string =>
  value.replaceAll('\\', '\\\\').replaceAll('\n', '\\n').replaceAll('\r', '\\r').replace(/^\s/, '\\$&');

/** The paths in the result are absolute. */
export function readProfile(path: string): Profile {
  const { brokers, config } = readAsWritten(path);
  return { brokers, config: withAbsolutePaths(config, dirname(realpathSync(path))) };
}

export function withAbsolutePaths(config: Profile['config'], folder: string): Profile['config'] {
  return Object.fromEntries(
    Object.entries(config).map(([name, value]) => [
      name,
      name.endsWith('.location') && value !== '' ? resolve(folder, value) : value,
    ]),
  );
}

/** Replaces the file atomically, because it may have the only copy of a password. */
export function setProfileBrokers(path: string, brokers: readonly string[]): void {
  const text = formatProfile({ ...readAsWritten(path), brokers });
  writeFileSync(`${path}.new`, text, { mode: 0o600, flush: true });
  renameSync(`${path}.new`, path);
}

function readAsWritten(path: string): Profile {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw usageFailure(
      `the profile cannot be read: ${message}`,
      code === 'EACCES'
        ? 'run the command as the owner of the file; for a container, add --user "$(id -u)" to docker run'
        : 'list the profiles with `tidemark profile list`',
    );
  }
  const settings = Object.fromEntries(parseProperties(text).map(({ name, value }) => [name, value]));
  const { [BROKERS]: brokers = '', ...config } = settings;
  if (brokers === '')
    throw usageFailure(`the profile ${path} names no broker`, `add ${BROKERS}=HOST:PORT to it`);
  return { brokers: parseBrokers(brokers), config };
}
