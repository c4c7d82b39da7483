// The `connect()` clients behind QueueService. All calls and workers of one identity share one of them, with its
// connections, metadata, heartbeats and producer ID.
//
// Contract: a client serves one identity, so no caller gets the permissions or quotas of another. It is charged
// once, and closed when it is unused for a minute or when its memory is needed.

import {
  namespaceOfCaller,
  type Caller,
  type MemoryUse,
  type NodeContext,
  type ReleaseMemory,
} from '@tidemark/api';
import { connect, type Tidemark } from '@tidemark/client';
import { requireQueueName, userTransactionPrefix } from '@tidemark/client/internal';
import { CALLER_CLIENT_BYTES, QUEUE_BYTES } from '../client-memory.ts';
import type { GatewayContext } from '../context.ts';

const IDLE_MS = 60_000;
/**
 * A client remembers each queue that it has used. After this many, the identity gets a new client, so that the
 * old one can be closed although a busy caller uses ever new queues.
 */
const MAX_QUEUES = 1_000;

export type CallerClientsContext = GatewayContext & Pick<NodeContext, 'metadata'>;

interface CallerClient {
  readonly identity: string;
  readonly tidemark: Tidemark;
  readonly releaseMemory: ReleaseMemory;
  readonly queues: Map<string, ReleaseMemory>;
  users: number;
  /** Set while the client has no users. Keeps it from being closed. */
  endIdleTime: (() => void) | undefined;
}

export class CallerClients {
  readonly #context: CallerClientsContext;
  /** The client that new users get, by identity. */
  readonly #current = new Map<string, CallerClient>();
  readonly #open = new Set<CallerClient>();

  constructor(context: CallerClientsContext) {
    this.#context = context;
  }

  /** `release` must be called once. Throws the error for the caller. */
  acquire(caller: Caller, queue: string, use: MemoryUse): { shared: Tidemark; release: () => void } {
    requireQueueName(queue);
    const identity = JSON.stringify([
      caller.principal,
      caller.host,
      caller.clientId,
      this.#transactionPrefix(caller),
    ]);
    const known = this.#current.get(identity);
    const isUsable = known !== undefined && (known.queues.size < MAX_QUEUES || known.queues.has(queue));
    const client = isUsable ? known : this.#connect(identity, caller, use);
    client.endIdleTime?.();
    client.endIdleTime = undefined;
    client.users += 1;
    const release = (): void => {
      client.users -= 1;
      if (client.users === 0 && this.#open.has(client)) this.#beginIdleTime(client);
    };
    try {
      if (!client.queues.has(queue))
        client.queues.set(queue, this.#context.streamMemory.admit(caller, QUEUE_BYTES, use));
    } catch (thrown) {
      // If the client's own queues have filled the memory, the next call can reclaim it.
      if (client.users === 1 && this.#current.get(identity) === client) this.#current.delete(identity);
      release();
      throw thrown;
    }
    return { shared: client.tidemark, release };
  }

  /** Waits for pending calls for up to `timeoutMs`. */
  async close(timeoutMs: number): Promise<void> {
    await Promise.all([...this.#open].map((client) => this.#close(client, timeoutMs)));
  }

  /** The IDs that a Node client of this user would have, so that the same ACLs and the same namespace cover them. */
  #transactionPrefix(caller: Caller): string {
    const namespace = namespaceOfCaller(this.#context.metadata.image.access, caller);
    const prefix = userTransactionPrefix(caller.principal.replace(/^User:/, ''));
    return typeof namespace === 'string' ? `${namespace}.${prefix}` : prefix;
  }

  #connect(identity: string, caller: Caller, use: MemoryUse): CallerClient {
    const { clock, gateway, streamMemory } = this.#context;
    const releaseMemory = streamMemory.admit(caller, CALLER_CLIENT_BYTES, use);
    const { brokers, ...access } = gateway.connect(caller);
    const config = { 'client.id': caller.clientId };
    const transactionPrefix = this.#transactionPrefix(caller);
    const options = {
      ...access,
      clock,
      config,
      transactionPrefix,
      freesBuffers: true,
      onError: () => undefined,
    };
    const tidemark = connect(brokers, options);
    const client: CallerClient = {
      identity,
      tidemark,
      releaseMemory,
      queues: new Map(),
      users: 0,
      endIdleTime: undefined,
    };
    this.#current.set(identity, client);
    this.#open.add(client);
    return client;
  }

  #beginIdleTime(client: CallerClient): void {
    const close = (): void => void this.#close(client, 0);
    const timer = this.#context.clock.setTimer(IDLE_MS, close);
    const withdraw = this.#context.streamMemory.offer(close);
    client.endIdleTime = () => {
      timer.cancel();
      withdraw();
    };
  }

  #close(client: CallerClient, timeoutMs: number): Promise<void> {
    if (this.#current.get(client.identity) === client) this.#current.delete(client.identity);
    this.#open.delete(client);
    client.endIdleTime?.();
    client.releaseMemory();
    for (const release of client.queues.values()) release();
    return client.tidemark.close({ timeout: timeoutMs });
  }
}
