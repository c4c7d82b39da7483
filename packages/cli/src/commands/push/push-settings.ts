// Reads and checks the options and files of `tidemark queue push`. The URL and the files can contain secrets,
// so an error names a line, and never quotes it.
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { CommandFailure, exitCodes, toCommandFailure, usageFailure } from '../../exit.ts';

export interface PushOptions {
  readonly secretFile: string;
  readonly headerFile?: string;
  readonly receiverCa?: string;
  readonly concurrency: number;
  readonly postTimeout?: number;
  readonly maxPause?: number;
}

export interface PushSettings {
  readonly url: URL;
  /** The decoded secrets. Each of them signs every post. */
  readonly keys: readonly Buffer[];
  /** The headers of `--header-file`, with their names as they are written there. */
  readonly headers: Readonly<Record<string, string>>;
  /** The PEM text of `--receiver-ca`. */
  readonly ca: string | undefined;
  readonly postTimeoutMs: number;
  readonly maxPauseMs: number;
}

/** Standard Webhooks prescribes this size of a secret. */
const KEY_BYTES = { min: 24, max: 64 };
const SECRET = /^whsec_([A-Za-z0-9+/]+={0,2})$/;
const NEW_SECRET = 'create a secret with `echo "whsec_$(openssl rand -base64 32)" > FILE`';
const HEADER = /^([\w!#$%&'*+.^`|~-]+):[ \t]*([\t -~]*)$/;
/** The command sets these headers, or they would change how a request is transferred. */
const RESERVED_HEADER =
  /^(webhook-(id|timestamp|signature)|tidemark-.*|content-length|transfer-encoding|accept-encoding|connection|expect|upgrade|trailer)$/i;
const MAX_DURATION_MS = 24 * 60 * 60_000;

/** Rejects with a `CommandFailure` if an option is invalid or a file cannot be read. */
export async function readPushSettings(url: string, options: PushOptions): Promise<PushSettings> {
  const { secretFile, headerFile, receiverCa, postTimeout = 30_000, maxPause = 10_000 } = options;
  const parsed = parseUrl(url);
  return {
    url: parsed,
    postTimeoutMs: requireDuration('--post-timeout', postTimeout),
    maxPauseMs: requireDuration('--max-pause', maxPause),
    keys: await readKeys(secretFile),
    headers: headerFile === undefined ? {} : await readHeaders(headerFile),
    ca: receiverCa === undefined ? undefined : await readAuthorities(receiverCa, parsed),
  };
}

function parseUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw usageFailure('the URL is not a valid http or https URL', 'use the form https://HOST/PATH');
  if (url.username === '' && url.password === '') return url;
  throw usageFailure(
    'the URL contains a login, which other users of this host can see in the list of processes',
    'put "Authorization: Basic ..." in a file, and name that with --header-file',
  );
}

function requireDuration(option: string, ms: number): number {
  if (ms >= 1 && ms <= MAX_DURATION_MS) return ms;
  throw usageFailure(`${option} is ${ms} ms, but must be from 1 ms to 24 hours`);
}

async function readText(option: string, file: string, hint: string): Promise<string> {
  try {
    return await readFile(file, 'utf8');
  } catch (cause) {
    // The message of the cause has the path, which may be a secret that was given in place of its file.
    const { code } = cause as NodeJS.ErrnoException;
    const { exitCode } = toCommandFailure(cause);
    throw new CommandFailure(`cannot read the file of ${option} (${code})`, { exitCode, hint });
  }
}

/** Returns the lines that are neither empty nor comments, each with its position for error messages. */
async function readLines(option: string, file: string, hint: string) {
  return (await readText(option, file, hint))
    .split('\n')
    .map((line, at) => ({ line: line.trim(), where: `line ${at + 1} of ${file}` }))
    .filter(({ line }) => line !== '' && !line.startsWith('#'));
}

async function readKeys(file: string): Promise<readonly Buffer[]> {
  const lines = await readLines('--secret-file', file, `check the path, or ${NEW_SECRET}`);
  if (lines.length === 0) throw usageFailure(`${file} contains no secret`, NEW_SECRET);
  return lines.map(({ line, where }) => {
    const base64 = SECRET.exec(line)?.[1];
    if (base64 === undefined) throw usageFailure(`${where} is not whsec_ followed by Base64`, NEW_SECRET);
    const key = Buffer.from(base64, 'base64');
    if (key.length >= KEY_BYTES.min && key.length <= KEY_BYTES.max) return key;
    throw usageFailure(
      `the secret in ${where} has ${key.length} bytes, but must have ${KEY_BYTES.min} to ${KEY_BYTES.max}`,
      NEW_SECRET,
    );
  });
}

async function readHeaders(file: string): Promise<Readonly<Record<string, string>>> {
  const headers = new Map<string, readonly [string, string]>();
  for (const { line, where } of await readLines('--header-file', file, 'check the path')) {
    const [, name, value = ''] = HEADER.exec(line) ?? [];
    if (name === undefined) throw usageFailure(`${where} is not of the form "Name: value" in ASCII`);
    if (RESERVED_HEADER.test(name))
      throw usageFailure(`${where} sets ${name}, which the command controls`, 'remove that line');
    if (headers.has(name.toLowerCase()))
      throw usageFailure(`${where} repeats a header`, 'join the values with commas');
    headers.set(name.toLowerCase(), [name, value]);
  }
  return Object.fromEntries(headers.values());
}

async function readAuthorities(file: string, url: URL): Promise<string> {
  if (url.protocol !== 'https:') throw usageFailure('--receiver-ca needs an https URL');
  const pem = await readText('--receiver-ca', file, 'check the path');
  try {
    // Node's TLS would ignore a file without certificates, and then reject every receiver.
    new X509Certificate(pem);
  } catch (cause) {
    throw new CommandFailure(`${file} contains no certificate in the PEM format`, {
      exitCode: exitCodes.usage,
      cause,
    });
  }
  return pem;
}
