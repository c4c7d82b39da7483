// Client settings other than `-X`: a properties file (`--command-config`, as in Kafka's tools) and the TLS options.
import { readFileSync } from 'node:fs';
import { parseProperties } from '@tidemark/config';
import { usageFailure } from './exit.ts';

/** Kafka settings that have their own command-line option and are ignored in the file. */
const SET_ELSEWHERE: ReadonlySet<string> = new Set(['bootstrap.servers']);

export function commandConfig(file: string | undefined): Readonly<Record<string, string>> {
  if (file === undefined || file === '') return {};
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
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
