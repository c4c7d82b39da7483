// A real S3 store for tests and benchmarks: MinIO on a free port, with one bucket. It keeps its
// port, keys and data across restarts.
import { spawn, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, delimiter, dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '@tidemark/launcher';
import { Skipped } from './scenario.ts';

const START_MS = 60_000;
const MAX_LOG_CHARACTERS = 4_096;

export class S3Server {
  readonly endpoint: string;
  readonly bucket = 'tidemark';
  readonly region = 'us-east-1';
  readonly accessKeyId = randomUUID().slice(0, 18);
  readonly secretAccessKey = randomUUID();
  readonly #folder: string;
  #process: ChildProcess | undefined;

  private constructor(folder: string, host: string, port: number) {
    this.#folder = folder;
    this.endpoint = `http://${host}:${port}`;
  }

  static get isInstalled(): boolean {
    return (process.env['PATH'] ?? '').split(delimiter).some((folder) => existsSync(join(folder, 'minio')));
  }

  /**
   * Keeps the data in a new folder in `parent`, and listens on the address `host` of this machine. Throws
   * `Skipped` if `minio` is not on the PATH.
   */
  static async start(parent = tmpdir(), host = '127.0.0.1'): Promise<S3Server> {
    if (!S3Server.isInstalled) throw new Skipped('minio is not installed (conda-forge: minio-server)');
    const [port] = await freePorts(1);
    const server = new S3Server(await mkdtemp(join(parent, 'tidemark-s3-')), host, port!);
    try {
      // On a single drive, each folder is a bucket.
      await mkdir(join(server.#folder, 'data', server.bucket), { recursive: true });
      await server.restart();
      return server;
    } catch (error) {
      await server.dispose();
      throw error;
    }
  }

  /** The broker settings for this store. */
  get settings(): Readonly<Record<string, string>> {
    return {
      'remote.log.storage.url': `s3://${this.bucket}`,
      'remote.log.storage.s3.endpoint': this.endpoint,
      'remote.log.storage.s3.region': this.region,
      'remote.log.storage.s3.access.key.id': this.accessKeyId,
      'remote.log.storage.s3.secret.access.key': this.secretAccessKey,
    };
  }

  /** Undefined while the store is not running. */
  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /** Kills the store if it is running, and resolves when it serves requests again. */
  async restart(): Promise<void> {
    await this.kill();
    const args = [
      'server',
      '--quiet',
      '--address',
      new URL(this.endpoint).host,
      '--certs-dir',
      'certs',
      'data',
    ];
    const child = spawn('minio', args, {
      cwd: this.#folder,
      env: {
        PATH: process.env['PATH'],
        HOME: this.#folder,
        MINIO_ROOT_USER: this.accessKeyId,
        MINIO_ROOT_PASSWORD: this.secretAccessKey,
        MINIO_SITE_REGION: this.region,
        MINIO_BROWSER: 'off',
        MINIO_UPDATE: 'off',
      },
    });
    await once(child, 'spawn');
    this.#process = child;
    const kill = (): void => void child.kill('SIGKILL');
    process.on('exit', kill);
    child.on('close', () => {
      process.off('exit', kill);
      this.#process = undefined;
    });
    let log = '';
    for (const output of [child.stdout, child.stderr])
      output.on('data', (chunk: Buffer) => (log = (log + chunk.toString()).slice(-MAX_LOG_CHARACTERS)));
    const signal = AbortSignal.timeout(START_MS);
    while (!(await this.#isReady(signal))) {
      if (this.pid === undefined || signal.aborted) throw new Error(`minio did not start:\n${log}`);
      await setTimeout(25);
    }
  }

  /** The keys of all objects, from the files of the store. Rejects if a folder is removed meanwhile. */
  async keys(): Promise<string[]> {
    const files = await readdir(join(this.#folder, 'data', this.bucket), { recursive: true });
    return files.filter((file) => basename(file) === 'xl.meta').map((file) => dirname(file));
  }

  /** The store accepts connections, but does not respond until `resume`. */
  freeze(): void {
    this.#process?.kill('SIGSTOP');
  }

  resume(): void {
    this.#process?.kill('SIGCONT');
  }

  async kill(): Promise<void> {
    if (this.#process === undefined) return;
    this.#process.kill('SIGKILL');
    await once(this.#process, 'close');
  }

  /** Kills the store and removes its data. */
  async dispose(): Promise<void> {
    await this.kill();
    await rm(this.#folder, { recursive: true, force: true });
  }

  #isReady(signal: AbortSignal): Promise<boolean> {
    return fetch(`${this.endpoint}/minio/health/cluster`, { method: 'HEAD', signal }).then(
      ({ ok }) => ok,
      () => false,
    );
  }
}
