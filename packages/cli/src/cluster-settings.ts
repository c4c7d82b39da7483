// Combines the connection options, the environment and the profile into the settings for a cluster.
import {
  commandConfig,
  tlsSettings,
  tokenSettings,
  type TlsOptions,
  type TokenOptions,
} from './command-config.ts';
import {
  DEFAULT_BROKERS,
  DEFAULT_TIMEOUT_MS,
  parseBrokers,
  parseKeyValues,
  type ClusterSettings,
  type CommandIo,
} from './command-context.ts';
import { readInput } from './input-stream.ts';
import { findProfile } from './profiles/profile-lookup.ts';

export interface ConnectionOptions extends TlsOptions, TokenOptions {
  readonly profile?: string | undefined;
  readonly brokers?: string | undefined;
  readonly namespace?: string | undefined;
  readonly timeout?: number;
  readonly clientConfig?: readonly string[];
  readonly commandConfig?: string;
}

/** For commands without connection options, which must work even if a profile is damaged. */
export const DEFAULT_CLUSTER: ClusterSettings = {
  brokers: [DEFAULT_BROKERS],
  timeoutMs: DEFAULT_TIMEOUT_MS,
  patient: false,
  clientConfig: {},
};

/**
 * Order of precedence: `-X`, then the options for a token and TLS, then the properties file. That file
 * replaces all settings of the profile, because a mix of two logins could act as the wrong user.
 */
export async function clusterSettings(io: CommandIo, options: ConnectionOptions): Promise<ClusterSettings> {
  // Like every option, --profile takes precedence over the variables, which may be meant for another cluster.
  const environment: CommandIo['environment'] = options.profile === undefined ? io.environment : {};
  const addresses = options.brokers ?? environment['TIDEMARK_BROKERS'];
  const brokers = addresses === undefined ? undefined : parseBrokers(addresses);
  const profile = findProfile(io.environment, { name: options.profile, brokers });
  const file = options.commandConfig ?? environment['TIDEMARK_COMMAND_CONFIG'] ?? '';
  const stored = file === '' ? profile?.config : await commandConfig(io, file);
  const withTls = { ...stored, ...tlsSettings(options, stored) };
  const readsToken = options.tokenFile === '-' && options.token === undefined;
  const token = readsToken ? { token: (await readInput(io, '-')).trim() } : options;
  return {
    profile: profile?.name,
    brokers: brokers ?? profile?.brokers ?? DEFAULT_CLUSTER.brokers,
    namespace: options.namespace || undefined,
    timeoutMs: options.timeout ?? DEFAULT_TIMEOUT_MS,
    patient: options.timeout !== undefined,
    clientConfig: {
      ...withTls,
      ...tokenSettings(token, environment, withTls),
      ...parseKeyValues(options.clientConfig ?? []),
    },
  };
}
