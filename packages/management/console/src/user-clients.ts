// One admin client for each active user, and the limits on their requests.

import { Admin } from '@tidemark/client/admin';
import { ANONYMOUS } from '@tidemark/config';
import type { Timer } from '@tidemark/core';
import { RESPONSE_TIMEOUT_MS } from '@tidemark/operations';
import { ConcurrencyLimit } from './concurrency-limit.ts';
import type { ConsoleOptions, ConsoleUser } from './console-options.ts';
import type { EndpointContext } from './endpoint.ts';
import { HttpError } from './errors.ts';
import { SchemaRegistry } from './payloads/schema-registry.ts';

const CLIENT_ID = 'tidemark-console';
const IDLE_MS = 60_000;
const MAX_REQUESTS = { total: 64, perCaller: 16, workName: 'requests', callerName: 'user' };
/** Above this number, a client is closed as soon as it is idle. */
const MAX_KEPT_CLIENTS = 64;
/** The timeouts are short, because a person is waiting for the page to load. */
const ADMIN_CONFIG = { 'request.timeout.ms': 5_000, 'default.api.timeout.ms': 10_000 };
/**
 * Shorter timeouts for use while the majority of the controllers is lost. No broker can then take over from a
 * failed broker, so waiting does not help.
 */
const OUTAGE_CONFIG = {
  'request.timeout.ms': 1_000,
  'default.api.timeout.ms': 1_000,
  'retry.backoff.ms': 10,
  'retry.backoff.max.ms': 30,
};

interface UserClient {
  readonly admin: Admin;
  requests: number;
  idleTimer?: Timer;
}

export class UserClients {
  readonly #options: ConsoleOptions;
  readonly #clients = new Map<string, UserClient>();
  readonly #schemaRegistry: SchemaRegistry;
  readonly #limit = new ConcurrencyLimit(MAX_REQUESTS);
  #isClosed = false;

  constructor(options: ConsoleOptions) {
    this.#options = options;
    this.#schemaRegistry = new SchemaRegistry(options.config, options.clock);
  }

  /** Rejects with status 429 if too many requests are running. */
  use(
    user: ConsoleUser,
    signal: AbortSignal,
    work: (context: EndpointContext) => Promise<void>,
  ): Promise<void> {
    const caller = user.principal === ANONYMOUS ? user.host : user.principal;
    return this.#limit.run(caller, () => this.#withClient(user, signal, work));
  }

  async #withClient(
    user: ConsoleUser,
    signal: AbortSignal,
    work: (context: EndpointContext) => Promise<void>,
  ): Promise<void> {
    const { clock, config, connect, namespaceOf } = this.#options;
    const isOutage = this.#options.isMajorityLost();
    const key = `${isOutage} ${user.host} ${user.principal}`;
    const known = this.#clients.get(key);
    if (this.#isClosed)
      throw new HttpError(
        503,
        'BROKER_NOT_AVAILABLE',
        'This node is shutting down. Use the console of another one.',
      );
    const connection = connect({ ...user, clientId: CLIENT_ID });
    const client: UserClient = known ?? {
      // Topic creation is disabled, because the client refreshes the metadata of topics that it has used, and
      // that must not recreate a deleted topic.
      admin: new Admin({
        ...connection,
        config: isOutage ? OUTAGE_CONFIG : ADMIN_CONFIG,
        skipTopicCreation: true,
      }),
      requests: 0,
    };
    this.#clients.set(key, client);
    client.idleTimer?.cancel();
    client.requests += 1;
    try {
      await work({
        admin: client.admin,
        brokerTimeoutMs: isOutage ? OUTAGE_CONFIG['request.timeout.ms'] : RESPONSE_TIMEOUT_MS,
        clientOptions: (defaults, required) => {
          // OUTAGE_CONFIG is not applied to producers, which have `delivery.timeout.ms` instead of
          // `default.api.timeout.ms`.
          const limits = isOutage && !('delivery.timeout.ms' in defaults) ? OUTAGE_CONFIG : {};
          return { ...connection, config: { ...defaults, ...limits, ...required } };
        },
        namespace: namespaceOf(user.principal),
        clock,
        config,
        schemaRegistry: this.#schemaRegistry,
        signal,
        user,
      });
    } finally {
      if (--client.requests === 0 && this.#clients.has(key))
        client.idleTimer = clock.setTimer(
          this.#clients.size > MAX_KEPT_CLIENTS ? 0 : IDLE_MS,
          () => void this.#remove(key),
        );
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#clients.keys()].map((key) => this.#remove(key)));
  }

  async #remove(key: string): Promise<void> {
    const { admin, idleTimer } = this.#clients.get(key)!;
    this.#clients.delete(key);
    idleTimer?.cancel();
    await admin.close();
  }
}
