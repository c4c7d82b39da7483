// Runs the real curl. The compose suite uses this file, too.
import { deepStrictEqual } from 'node:assert';
import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { connect } from '@tidemark/client';
import { Program } from '../../clients/program.ts';
import type { Json } from './http-client.ts';

/** These options ignore the configuration and the proxy of the machine. */
const OPTIONS = ['--disable', '--noproxy', '*', '--silent', '--show-error'];

export interface CurlResult {
  readonly status: number;
  /** It is `1.1` or `2`. */
  readonly version: string;
  readonly uploadedBytes: number;
  readonly body: string;
  readonly stderr: string;
}

export function hasCurl(): boolean {
  // The option --json came with curl 7.82.
  const { status, stdout } = spawnSync('curl', ['--json', '{}', '--version'], { encoding: 'utf8' });
  return status === 0 && stdout.includes('HTTP2');
}

/** Rejects unless curl exits with 0. */
export async function curl(...args: readonly string[]): Promise<CurlResult> {
  const summary = ['--write-out', '\n%{http_code} %{http_version} %{size_upload}'];
  const { stdout, stderr } = await promisify(execFile)('curl', [...OPTIONS, ...summary, ...args]);
  const at = stdout.lastIndexOf('\n');
  const [status, version, uploaded] = stdout.slice(at + 1).split(' ');
  return {
    status: Number(status),
    version: version!,
    uploadedBytes: Number(uploaded),
    body: stdout.slice(0, at),
    stderr,
  };
}

export interface FirstCommands {
  readonly url: string;
  /** The `host:port` at which a worker connects without a login. */
  readonly broker: string;
  /** Every command gets these options. */
  readonly options?: readonly string[];
  /** The names of the topic and the queue end with it. */
  readonly suffix?: string;
}

/**
 * Creates a topic, writes a record, follows the topic, adds a job and awaits its result. Returns the versions
 * of HTTP that curl has used.
 */
export async function runFirstCommands({
  url,
  broker,
  options = [],
  suffix = '',
}: FirstCommands): Promise<string[]> {
  const versions = new Set<string>();
  const json = async (path: string, ...args: readonly string[]): Promise<Json> => {
    const { status, version, body } = await curl(...options, url + path, ...args);
    deepStrictEqual(status, 200, body);
    versions.add(version);
    return JSON.parse(body) as Json;
  };
  const [topic, queue] = [`orders${suffix}`, `mails${suffix}`];
  const records = `/v1/topics/${topic}/records`;
  await json('/tidemark.v1.AdminService/CreateTopic', '--json', JSON.stringify({ topic, partitionCount: 1 }));

  const write = (id: number) =>
    json(`${records}?key=ann&acks=all`, '-H', `Idempotency-Key: ${id}`, '--json', `{"id":${id}}`);
  deepStrictEqual(await write(1001), { partition: 0, offset: 0, duplicate: false });
  deepStrictEqual((await write(1001)).duplicate, true);

  const follow = ['-N', `${url}${records}?start=earliest&follow=true`];
  const reader = new Program(['curl', ...OPTIONS, ...options, ...follow], '.');
  const values = (): string[] =>
    reader.lines
      .filter((line) => line.startsWith('data: '))
      .flatMap((line) => (JSON.parse(line.slice('data: '.length)) as Partial<Json>).records ?? [])
      .map(({ key, value }) => `${key} ${value}`);
  try {
    await reader.until(() => values().length > 0);
    await write(1002);
    await reader.until(() => values().length > 1);
    deepStrictEqual(values(), ['ann {"id":1001}', 'ann {"id":1002}']);
  } finally {
    await reader.end('SIGKILL');
  }

  const added = await json(`/v1/queues/${queue}/jobs?id=mail-1001`, '--json', '{"to":"ann"}');
  deepStrictEqual(added, { id: 'mail-1001', duplicate: false, replaced: false });
  const tidemark = connect(broker);
  try {
    tidemark.queue<{ to: string }>(queue).process(({ data }) => ({ sentTo: data.to }));
    const wait = () => curl(...options, `${url}/v1/queues/${queue}/jobs/mail-1001?wait=30s`);
    let response = await wait();
    while (response.status === 202) response = await wait();
    const { state, result } = JSON.parse(response.body) as Json;
    deepStrictEqual({ state, result }, { state: 'completed', result: { sentTo: 'ann' } }, response.body);
  } finally {
    await tidemark.close();
  }
  return [...versions];
}
