// The pool of in-process clients behind QueueService. All calls and workers with the same identity
// (principal, host and client ID) share one client, including its connections, metadata, heartbeats and
// producer ID.
//
// A client serves only one identity, so no caller gets the permissions or quotas of another caller. An unused
// client is closed after a minute, or earlier if its memory is needed.

import {
  namespaceOfCaller,
  ownerOf,
  StreamHeap,
  type Caller,
  type NodeContext,
  type StreamUse,
} from '@tidemark/api';
import { connect, type Tidemark } from '@tidemark/client';
import { requireQueueName, userTransactionPrefix } from '@tidemark/client/internal';
import { TidemarkError, type Timer } from '@tidemark/core';
import { CALLER_CLIENT_BYTES, KNOWN_PARTITION_BYTES, QUEUE_BYTES } from '../client-memory.ts';
import type { GatewayContext } from '../context.ts';

const IDLE_MS = 60_000;
/** Unused clients are closed early if their fixed prices exceed this part of the clients' heap. */
const IDLE_PART = 1 / 32;
/**
 * Maximum number of queues that one client serves. A client keeps state for every queue that it has used, so
 * a busy caller that keeps using new queues would grow it without bound. At this limit the caller gets a
 * fresh client, which lets the old client become idle and be closed.
 */
const MAX_QUEUES = 1_000;

export type CallerClientsContext = GatewayContext & Pick<NodeContext, 'metadata'>;

interface CallerClient {
  readonly identity: string;
  readonly tidemark: Tidemark;
  /** The client outlives the calls that use it, so it has an account of its own. */
  readonly memory: StreamHeap;
  readonly queues: Set<string>;
  users: number;
}

export class CallerClients {
  readonly #context: CallerClientsContext;
  /** Map from caller identity to the client that new calls of that identity borrow. */
  readonly #current = new Map<string, CallerClient>();
  readonly #open = new Set<CallerClient>();
  /** The clients that no call or worker uses, oldest first, with the timers that close them. */
  readonly #idle = new Map<CallerClient, Timer>();

  constructor(context: CallerClientsContext) {
    this.#context = context;
  }

  /**
   * Borrows the client of the caller's identity, creating it if necessary. Call `release` exactly once
   * afterwards. Throws if the queue name is invalid or no memory is free.
   */
  acquire(caller: Caller, queue: string, use: StreamUse): { shared: Tidemark; release: () => void } {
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
    this.#endIdleTime(client);
    client.users += 1;
    const release = (): void => {
      client.users -= 1;
      if (client.users === 0 && this.#open.has(client)) this.#beginIdleTime(client);
    };
    try {
      const partitionCount = this.#context.metadata.image.topicByName(queue)?.partitions.length ?? 0;
      const bytes = QUEUE_BYTES + partitionCount * KNOWN_PARTITION_BYTES;
      this.#withRoom(() => client.memory.resize(queue, bytes));
      client.queues.add(queue);
    } catch (thrown) {
      // This client's own per-queue state may be what exhausted the memory. Retire the client, so that the
      // next call creates a fresh client and can reclaim the memory of this idle one.
      if (client.users === 1 && this.#current.get(identity) === client) this.#current.delete(identity);
      release();
      throw thrown;
    }
    return { shared: client.tidemark, release };
  }

  /** Closes all clients, after waiting up to `timeoutMs` for their pending calls. */
  async close(timeoutMs: number): Promise<void> {
    await Promise.all([...this.#open].map((client) => this.#close(client, timeoutMs)));
  }

  /**
   * Returns the prefix of the transactional IDs that the gateway uses for this caller. A Node client of the
   * same user would use the same prefix, so the same ACLs and namespace apply to both.
   */
  #transactionPrefix(caller: Caller): string {
    const namespace = namespaceOfCaller(this.#context.metadata.image.access, caller);
    const prefix = userTransactionPrefix(caller.principal.replace(/^User:/, ''));
    return typeof namespace === 'string' ? `${namespace}.${prefix}` : prefix;
  }

  #connect(identity: string, caller: Caller, use: StreamUse): CallerClient {
    const { clock, gateway } = this.#context;
    const memory = this.#withRoom(() => this.#charge(caller, use));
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
      memory,
      queues: new Set(),
      users: 0,
    };
    this.#current.set(identity, client);
    this.#open.add(client);
    return client;
  }

  #charge(caller: Caller, use: StreamUse): StreamHeap {
    const memory = this.#context.memory.open(ownerOf(caller));
    try {
      return new StreamHeap(this.#context.memoryShares, { caller, memory }, use, CALLER_CLIENT_BYTES);
    } finally {
      // The state holds the account until it is closed itself.
      memory.close();
    }
  }

  /** Closes unused clients until `charge` succeeds. */
  #withRoom<Result>(charge: () => Result): Result {
    for (;;) {
      try {
        return charge();
      } catch (thrown) {
        const [oldest] = this.#idle.keys();
        if (oldest === undefined || !(thrown instanceof TidemarkError)) throw thrown;
        void this.#close(oldest, 0);
      }
    }
  }

  #beginIdleTime(client: CallerClient): void {
    const { clock, memory } = this.#context;
    this.#idle.set(
      client,
      clock.setTimer(IDLE_MS, () => void this.#close(client, 0)),
    );
    const maxCount = Math.max(1, (memory.total.heap.maxBytes * IDLE_PART) / CALLER_CLIENT_BYTES);
    if (this.#idle.size > maxCount) void this.#close(this.#idle.keys().next().value!, 0);
  }

  #endIdleTime(client: CallerClient): void {
    this.#idle.get(client)?.cancel();
    this.#idle.delete(client);
  }

  #close(client: CallerClient, timeoutMs: number): Promise<void> {
    if (this.#current.get(client.identity) === client) this.#current.delete(client.identity);
    this.#open.delete(client);
    this.#endIdleTime(client);
    client.memory.close();
    return client.tidemark.close({ timeout: timeoutMs });
  }
}
