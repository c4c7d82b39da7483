// A private PostgreSQL server in a temporary folder. By default, it listens only on a Unix socket there, so
// it needs no port.
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { familyOf, signalOwn } from './process-family.ts';

const START_MS = 120_000;
/** Debian does not add the server to the path. */
const DEBIAN = '/usr/lib/postgresql';

/** Returns the folder of the server's programs, or undefined if PostgreSQL is not installed. */
export function findPostgres(): string | undefined {
  const debian = existsSync(DEBIAN) ? readdirSync(DEBIAN).map((version) => join(DEBIAN, version, 'bin')) : [];
  return [...debian.reverse(), ...(process.env['PATH'] ?? '').split(delimiter)].find((folder) =>
    ['initdb', 'postgres'].every((program) => existsSync(join(folder, program))),
  );
}

/** PostgreSQL refuses to run as root. */
function serverUser(): { readonly uid: number; readonly gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const idOf = (option: string) => Number(execFileSync('id', [option, 'postgres'], { encoding: 'utf8' }));
  return { uid: idOf('-u'), gid: idOf('-g') };
}

export class Postgres {
  /** The folder of the socket, which clients name as the host. The superuser is `shop`. */
  readonly folder = mkdtempSync(join(tmpdir(), 'tidemark-postgres-'));
  /** The system user of the server, if it differs from that of this process. */
  readonly user = serverUser();
  readonly #programs: string;
  readonly #port: number;
  readonly #settings: readonly string[];
  #data = 'primary';
  #child: ChildProcess | undefined;

  private constructor(programs: string, settings: Readonly<Record<string, string>>) {
    const all = { listen_addresses: '', port: '5432', ...settings };
    this.#programs = programs;
    this.#port = Number(all.port);
    this.#settings = Object.entries(all).flatMap((setting) => ['-c', setting.join('=')]);
    if (this.user !== undefined) chownSync(this.folder, this.user.uid, this.user.gid);
  }

  /** Creates a database without starting it. `programs` is from `findPostgres`. */
  static async create(programs: string, settings: Readonly<Record<string, string>> = {}): Promise<Postgres> {
    const postgres = new Postgres(programs, settings);
    await postgres.run('initdb', [
      '-D',
      'primary',
      '-U',
      'shop',
      '-A',
      'trust',
      '-E',
      'UTF8',
      '--locale=C',
      '-N',
    ]);
    return postgres;
  }

  get pid(): number {
    return this.#child!.pid!;
  }

  url(database = 'postgres', user = 'shop'): string {
    return `postgresql://${user}@/${database}?host=${this.folder}&port=${this.#port}`;
  }

  /** Writes a file that only the server's user can read, and returns its path. */
  writeFile(name: string, content: string | Uint8Array): string {
    const path = join(this.folder, name);
    writeFileSync(path, content, { mode: 0o600 });
    if (this.user !== undefined) chownSync(path, this.user.uid, this.user.gid);
    return path;
  }

  /** Runs one of PostgreSQL's programs as a client of this server, and returns its output. */
  async run(program: string, args: readonly string[]): Promise<string> {
    const env = { PGHOST: this.folder, PGPORT: `${this.#port}`, PGUSER: 'shop', PGDATABASE: 'postgres' };
    const options = { ...this.user, cwd: this.folder, env };
    return (await promisify(execFile)(join(this.#programs, program), args, options)).stdout;
  }

  /**
   * Resolves when the server accepts queries. Retries while processes of a killed server are still running.
   */
  async start(): Promise<void> {
    const args = ['-D', this.#data, '-k', this.folder, ...this.#settings];
    for (const endMs = performance.now() + START_MS; performance.now() < endMs;) {
      if (this.#child?.exitCode !== null)
        this.#child = spawn(join(this.#programs, 'postgres'), args, {
          ...this.user,
          cwd: this.folder,
          stdio: 'ignore',
        });
      if (await this.run('pg_isready', []).then(Boolean, () => false)) return;
      await setTimeout(50);
    }
    throw new Error(`PostgreSQL did not start within ${START_MS} ms`);
  }

  /** Sends a signal to all processes of the server. */
  signal(signal: 'SIGSTOP' | 'SIGCONT' | 'SIGKILL'): void {
    signalOwn(familyOf(this.pid), signal);
  }

  /** SIGKILL simulates a crash. SIGINT shuts down at once, but cleanly. */
  async end(signal: 'SIGKILL' | 'SIGINT'): Promise<void> {
    const child = this.#child;
    if (child?.exitCode === null && child.signalCode === null) {
      const ended = once(child, 'exit');
      this.signal(signal === 'SIGKILL' ? signal : 'SIGCONT');
      child.kill(signal);
      await ended;
    }
    this.#child = undefined;
  }

  /** Makes a replica that receives nothing more, so it lags behind from now on. */
  async makeLaggingReplica(): Promise<void> {
    await this.run('pg_basebackup', ['-D', 'replica', '--checkpoint=fast', '--no-sync']);
    this.writeFile('replica/standby.signal', '');
  }

  /** Kills the server, and promotes the replica at its address. */
  async failOver(): Promise<void> {
    await this.end('SIGKILL');
    this.#data = 'replica';
    await this.start();
    await this.run('psql', ['-c', 'SELECT pg_promote()']);
  }

  async dispose(): Promise<void> {
    await this.end('SIGINT');
    rmSync(this.folder, { recursive: true, force: true });
  }
}
