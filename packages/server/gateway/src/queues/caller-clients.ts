// The pool of in-process clients behind QueueService. All calls and workers with the same identity
// (principal, host and client ID) share one client, including its connections, metadata, heartbeats and
// producer ID.
//
// A client serves only one identity, so no caller gets the permissions or quotas of another caller. An unused
// client is closed after a minute, or earlier if its memory is needed.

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
 * Maximum number of queues that one client serves. A client keeps state for every queue that it has used, so
 * a busy caller that keeps using new queues would grow it without bound. At this limit the caller gets a
 * fresh client, which lets the old client become idle and be closed.
 */
const MAX_QUEUES = 1_000;

export type CallerClientsContext = GatewayContext & Pick<NodeContext, 'metadata'>;

interface CallerClient {
  readonly identity: string;
  readonly tidemark: Tidemark;
  readonly releaseMemory: ReleaseMemory;
  readonly queues: Map<string, ReleaseMemory>;
  users: number;
  /**
   * Cancels the scheduled closing of an idle client. The field is set only while no call or worker uses the
   * client.
   */
  endIdleTime: (() => void) | undefined;
}

export class CallerClients {
  readonly #context: CallerClientsContext;
  /** Map from caller identity to the client that new calls of that identity borrow. */
  readonly #current = new Map<string, CallerClient>();
  readonly #open = new Set<CallerClient>();

  constructor(context: CallerClientsContext) {
    this.#context = context;
  }

  /**
   * Borrows the client of the caller's identity, creating it if necessary. Call `release` exactly once
   * afterwards. Throws if the queue name is invalid or the memory budget is exhausted.
   */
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
