// Converts a command's options into client options, and provides an admin client that is always closed.
import type { ClientOptions } from '@tidemark/client';
import { Admin, type AdminOptions } from '@tidemark/client/admin';
import {
  adminConfigs,
  consumerConfigs,
  producerConfigs,
  shareConsumerConfigs,
  suggestionFor,
  type ConfigKeys,
} from '@tidemark/config';
import type { ClientConfig, OperationContext } from '@tidemark/operations';
import { responseTimeoutMs } from './broker-responses.ts';
import type { ClusterSettings, CommandContext } from './command-context.ts';
import { usageFailure } from './exit.ts';

/** Name of the commands in `tidemark top`, quotas and logs, unless the user sets another one. */
const CLIENT_ID = { 'client.id': 'tidemark-cli' } as const;

/** Long enough for a replica that has just restarted to rejoin. */
const NOT_ENOUGH_REPLICAS_MS = 5_000;

/** If no broker can be reached, the command fails immediately, unless the user has set `--timeout`. */
function firstContact({ patient, timeoutMs }: ClusterSettings): Readonly<Record<string, number>> {
  return { 'bootstrap.timeout.ms': patient ? timeoutMs : 0 };
}

/** `config` contains the settings from the command's own flags. `-X` overrides them, but not `required`. */
export function clientOptions(
  cluster: ClusterSettings,
  config: Readonly<Record<string, string | number | boolean>>,
  required: ClientConfig = {},
): ClientOptions {
  return {
    brokers: cluster.brokers,
    namespace: cluster.namespace,
    config: { ...CLIENT_ID, ...firstContact(cluster), ...config, ...cluster.clientConfig, ...required },
  };
}

/**
 * With `--timeout`, records fail after this time instead of `delivery.timeout.ms`. The limit leaves time for
 * one attempt with the linger and request timeouts from `-X`. Without it, refused records fail soon, so that
 * the command does not wait silently for minutes.
 */
export function deliveryLimits({
  patient,
  timeoutMs,
  clientConfig,
}: ClusterSettings): Readonly<Record<string, number>> {
  if (!patient) return { 'not.enough.replicas.timeout.ms': NOT_ENOUGH_REPLICAS_MS };
  const given = (name: string, otherwise: number): number => {
    const value = clientConfig[name];
    return value === undefined ? otherwise : Number(value) || 0;
  };
  const lingerMs = given('linger.ms', Math.min(5, Math.floor(timeoutMs / 2)));
  const requestMs = given('request.timeout.ms', Math.max(1, Math.min(30_000, timeoutMs - lingerMs)));
  return {
    'linger.ms': lingerMs,
    'request.timeout.ms': requestMs,
    'delivery.timeout.ms': Math.max(timeoutMs, lingerMs + requestMs),
    'max.block.ms': timeoutMs,
  };
}

const anyClient: ConfigKeys = {
  ...producerConfigs,
  specs: { ...producerConfigs.specs, ...consumerConfigs.specs, ...shareConsumerConfigs.specs },
  elsewhere: { 'bootstrap.servers': 'give the addresses with --brokers HOST:PORT' },
};

/**
 * `-X` settings are meant for the producer or consumer. The admin client uses those it supports. Names
 * unknown to all clients are rejected.
 */
function adminOptions(cluster: ClusterSettings): AdminOptions {
  const { brokers, namespace, timeoutMs, clientConfig } = cluster;
  const known = Object.entries(clientConfig).filter(([name]) => {
    if (name in adminConfigs.specs) return true;
    if (name in anyClient.specs) return false;
    const { key, text } = suggestionFor(anyClient, name);
    throw usageFailure(
      `-X ${name}: no client has a setting of this name`,
      text ?? (key === undefined ? undefined : `did you mean -X ${key}=...?`),
    );
  });
  return {
    brokers,
    namespace,
    config: {
      ...CLIENT_ID,
      ...firstContact(cluster),
      'default.api.timeout.ms': timeoutMs,
      'request.timeout.ms': timeoutMs,
      ...Object.fromEntries(known),
    },
  };
}

export async function withAdmin<T>(cluster: ClusterSettings, body: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = new Admin(adminOptions(cluster));
  try {
    return await body(admin);
  } finally {
    await admin.close();
  }
}

/**
 * Returns the topic's partitions. Fails immediately if the topic does not exist, while a producer would wait
 * for it.
 */
export function requireTopic(cluster: ClusterSettings, name: string): Promise<readonly number[]> {
  return withAdmin(cluster, async (admin) => {
    const topic = await admin.topics.describe(name);
    return topic.partitions.map(({ partition }) => partition);
  });
}

/** Like `withAdmin`, for operations that also read or write records. */
export function withOperations<T>(
  { cluster, interruption }: CommandContext,
  body: (operation: OperationContext) => Promise<T>,
): Promise<T> {
  return withAdmin(cluster, (admin) =>
    body({
      admin,
      // This is a getter so that Ctrl-C still ends the process immediately until an operation first reads the
      // signal.
      get signal() {
        return interruption.signal;
      },
      brokerTimeoutMs: responseTimeoutMs(cluster),
      clientOptions: (defaults, required) => clientOptions(cluster, defaults, required),
    }),
  );
}
