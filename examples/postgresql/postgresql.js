// A private PostgreSQL server in its own directory. It listens only on a Unix socket there, so it needs no
// port.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { setTimeout } from 'node:timers/promises';
import pg from 'pg';

const START_MS = 30_000;
/** Debian does not add the server to the path. */
const DEBIAN = '/usr/lib/postgresql';

/** Returns the directory of the server's programs, or undefined if PostgreSQL is not installed. */
export function findPostgres() {
  const debian = existsSync(DEBIAN) ? readdirSync(DEBIAN).map((version) => join(DEBIAN, version, 'bin')) : [];
  return [...debian.reverse(), ...(process.env.PATH ?? '').split(delimiter)].find(
    (directory) => existsSync(join(directory, 'initdb')) && existsSync(join(directory, 'postgres')),
  );
}

/** PostgreSQL refuses to run as root. */
function serverUser() {
  if (process.getuid?.() !== 0) return {};
  const idOf = (option) => Number(execFileSync('id', [option, 'postgres'], { encoding: 'utf8' }));
  return { uid: idOf('-u'), gid: idOf('-g') };
}

export class Postgres {
  /**
   * @param {string} programs  from `findPostgres`
   * @param {string} directory  an empty directory, or one that does not exist
   */
  constructor(programs, directory) {
    this.programs = programs;
    this.directory = directory;
    this.user = serverUser();
    this.child = undefined;
    mkdirSync(directory, { recursive: true });
    chmodSync(directory, 0o700);
    if (this.user.uid !== undefined) chownSync(directory, this.user.uid, this.user.gid);
    const initdb = ['-D', directory, '-U', 'shop', '-A', 'trust', '-E', 'UTF8', '--locale=C'];
    execFileSync(join(programs, 'initdb'), initdb, { ...this.user, cwd: directory, stdio: 'pipe' });
  }

  /**
   * Resolves when the server accepts queries. Retries while processes of a killed server are still running.
   */
  async start() {
    const { programs, directory, user } = this;
    const args = ['-D', directory, '-k', directory, '-c', 'listen_addresses='];
    const endMs = performance.now() + START_MS;
    while (performance.now() < endMs) {
      if (this.child === undefined || this.child.exitCode !== null) {
        this.child = spawn(join(programs, 'postgres'), args, { ...user, cwd: directory, stdio: 'ignore' });
      }
      const client = new pg.Client({ host: directory, user: 'shop', database: 'postgres' });
      try {
        await client.connect();
        await client.end();
        return;
      } catch {
        await setTimeout(100);
      }
    }
    throw new Error(`PostgreSQL did not start within ${START_MS} ms`);
  }

  /** SIGKILL simulates a crash. SIGINT shuts down at once, but cleanly. */
  async end(signal = 'SIGKILL') {
    const { child } = this;
    this.child = undefined;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'exit');
    child.kill(signal);
    await ended;
  }
}
