// The operator's folder of a cluster, with the authority, the administrator's profile and a folder for each
// host. Contract: no file is overwritten, and only its owner can read a file other than ca.pem and those for
// Prometheus, which runs as another user.
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { CommandFailure, usageFailure } from '../../exit.ts';
import { certifiedNames, type Identity } from './certificate-authority.ts';
import { BACKUP_SECRET_FILE, ComposeFile, PORTS, type Host } from './compose-file.ts';

/** The contents of files by their path in the cluster's folder. */
export type Files = Readonly<Record<string, string>>;

export const MOUNT_HINT = 'with the image, use `docker run --rm -u "$(id -u)" -v "$PWD:/work" -w /work ...`';
export const PROMETHEUS_FOLDER = 'prometheus';
const PRIVATE_FOLDER = { recursive: true, mode: 0o700 };

export const hostFolder = ({ name }: Host): string => `hosts/${name}`;
export const composePath = (host: Host): string => `${hostFolder(host)}/compose.yaml`;
export const secretsFolder = (host: Host): string => `${hostFolder(host)}/secrets`;
export const adminAddress = ({ name }: Host): string => `${name}:${PORTS.CLIENT_ADMIN}`;

export const adminFiles = ({ certificate, key }: Identity): Files => ({
  'admin.crt': certificate,
  'admin.key': key,
});

export const tlsFiles = (host: Host, { certificate, key }: Identity, trusted: string): Files => ({
  [`${hostFolder(host)}/tls/ca.pem`]: trusted,
  [`${hostFolder(host)}/tls/node.crt`]: certificate,
  [`${hostFolder(host)}/tls/node.key`]: key,
});

/** `secrets` has the contents of the files by their name. */
export const secretFiles = (host: Host, secrets: Files): Files =>
  Object.fromEntries(Object.entries(secrets).map(([name, text]) => [`${secretsFolder(host)}/${name}`, text]));

export function readRequiredFile(folder: string, name: string, hint = 'restore it from your backup'): string {
  const path = join(folder, name);
  if (!existsSync(path)) throw usageFailure(`${path} does not exist`, hint);
  return readFileSync(path, 'utf8');
}

export const readTlsFile = (folder: string, host: Host, name: 'ca.pem' | 'node.crt'): string =>
  readRequiredFile(folder, `${hostFolder(host)}/tls/${name}`);

/** Returns the names in a host's certificate, other than its own. */
export const readAltNames = (folder: string, host: Host): readonly string[] =>
  certifiedNames(readTlsFile(folder, host, 'node.crt')).filter((name) => name !== host.name);

/** Returns the contents of a host's secrets by their name. Throws if the secret of the backups is missing. */
export function readSecrets(folder: string, host: Host): Files {
  const path = join(folder, secretsFolder(host));
  const names = new Set([BACKUP_SECRET_FILE, ...(existsSync(path) ? readdirSync(path) : [])]);
  return Object.fromEntries([...names].map((name) => [name, readRequiredFile(path, name)]));
}

/** Returns at least one file, in the order of the node IDs. */
export function readComposeFiles(folder: string): readonly ComposeFile[] {
  const hosts = join(folder, 'hosts');
  const files = (existsSync(hosts) ? readdirSync(hosts, { withFileTypes: true }) : [])
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => new ComposeFile(name, readRequiredFile(hosts, `${name}/compose.yaml`)));
  if (files.length > 0) return files.sort((a, b) => a.host.nodeId - b.host.nodeId);
  throw usageFailure(
    `there are no hosts in ${resolve(hosts)}`,
    'run this in the folder that `tidemark cluster init` has written, or name it with --dir',
  );
}

/** Writes nothing if one of the files exists. */
export function createFiles(folder: string, files: Files): void {
  const existing = Object.keys(files).find((name) => existsSync(join(folder, name)));
  if (existing !== undefined) {
    throw usageFailure(
      `${join(folder, existing)} already exists, so nothing was written`,
      'use an empty folder for a new cluster, or extend this one with `tidemark cluster add-host`',
    );
  }
  for (const [name, text] of Object.entries(files)) {
    const path = join(folder, name);
    const isForPrometheus = dirname(name) === PROMETHEUS_FOLDER;
    const mode = name === 'ca.pem' || isForPrometheus ? 0o644 : text.startsWith('#!') ? 0o700 : 0o600;
    try {
      mkdirSync(dirname(path), isForPrometheus ? { recursive: true, mode: 0o755 } : PRIVATE_FOLDER);
      writeFileSync(path, text, { flag: 'wx', mode, flush: true });
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code !== 'EACCES') throw cause;
      throw new CommandFailure(`this user may not write ${resolve(path)}`, { hint: MOUNT_HINT, cause });
    }
  }
}

/**
 * Moves those of the files and folders that exist into a new folder below `previous`, and returns its path.
 */
export function archive(folder: string, names: readonly string[]): string {
  const target = join(folder, 'previous', new Date().toISOString().replaceAll(':', '-'));
  for (const name of names) {
    // A file may already have moved with its folder.
    if (!existsSync(join(folder, name))) continue;
    mkdirSync(dirname(join(target, name)), PRIVATE_FOLDER);
    renameSync(join(folder, name), join(target, name));
  }
  return target;
}
