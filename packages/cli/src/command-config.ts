// Client settings other than `-X`: a properties file (`--command-config`, as in Kafka's tools) and the
// options for TLS and tokens.
import { parseProperties } from '@tidemark/config';
import type { CommandIo } from './command-context.ts';
import { usageFailure } from './exit.ts';
import { readInput } from './input-stream.ts';

/** Kafka settings that have their own command-line option and are ignored in the file. */
const SET_ELSEWHERE: ReadonlySet<string> = new Set(['bootstrap.servers']);

export async function commandConfig(io: CommandIo, file: string): Promise<Readonly<Record<string, string>>> {
  let text: string;
  try {
    text = await readInput(io, file);
  } catch (error) {
    const cause = error instanceof Error ? error.message : String(error);
    throw usageFailure(`--command-config: ${cause}`, 'name a properties file, e.g. client.properties');
  }
  return Object.fromEntries(
    parseProperties(text)
      .filter(({ name }) => !SET_ELSEWHERE.has(name))
      .map(({ name, value }) => [name, value]),
  );
}

export interface TlsOptions {
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
}

/** `file` contains the settings from the properties file. If it selects SASL, SASL stays enabled. */
export function tlsSettings(
  { tlsCa, tlsCert, tlsKey }: TlsOptions,
  file: Readonly<Record<string, string>> = {},
): Readonly<Record<string, string>> {
  if (tlsCa === undefined && tlsCert === undefined && tlsKey === undefined) return {};
  if (tlsKey !== undefined && tlsCert === undefined) {
    throw usageFailure('--tls-key is the key of a certificate, and there is no --tls-cert');
  }
  return {
    'security.protocol': file['security.protocol']?.startsWith('SASL_') === true ? 'SASL_SSL' : 'SSL',
    ...(tlsCa === undefined ? {} : { 'ssl.truststore.location': tlsCa }),
    ...(tlsCert === undefined ? {} : { 'ssl.keystore.location': tlsCert }),
    ...(tlsKey === undefined ? {} : { 'ssl.keystore.key.location': tlsKey }),
  };
}

export interface TokenOptions {
  readonly token?: string | undefined;
  readonly tokenFile?: string | undefined;
}

/**
 * A token replaces the login of the properties file, and an option takes precedence over the environment. It
 * is sent over TLS, unless the `earlier` settings select SASL_PLAINTEXT.
 */
export function tokenSettings(
  options: TokenOptions,
  environment: Readonly<Record<string, string | undefined>>,
  earlier: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const hasOption = (options.token ?? options.tokenFile) !== undefined;
  const { token = '', tokenFile = '' } = hasOption
    ? options
    : { token: environment['TIDEMARK_TOKEN'], tokenFile: environment['TIDEMARK_TOKEN_FILE'] };
  if (token === '' && tokenFile === '') {
    if (hasOption) throw usageFailure('--token or --token-file is empty');
    return {};
  }
  if (token !== '' && tokenFile !== '')
    throw usageFailure('a token and a token file are both set', 'use one of them');
  return {
    'security.protocol': earlier['security.protocol'] === 'SASL_PLAINTEXT' ? 'SASL_PLAINTEXT' : 'SASL_SSL',
    'sasl.mechanism': 'OAUTHBEARER',
    'sasl.oauthbearer.token': token,
    'sasl.oauthbearer.token.location': tokenFile,
    'sasl.username': '',
    'sasl.jaas.config': '',
  };
}
