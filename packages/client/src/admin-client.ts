// Admin client: inspects and changes the cluster. Reads are retried on other brokers after retriable errors.
// Changes are sent once, to a broker that has just responded, because their outcome is unknown after a broken
// connection. Both follow the controller address in NOT_CONTROLLER.
import type { AdminConfigOptions } from './generated/client-config.ts';
import { LeaderCalls } from './metadata/leader-calls.ts';
import { adminSettings } from './settings/admin-settings.ts';
import { createWiring, type ClientOptions, type Wiring } from './settings/client-settings.ts';
import { AnyBroker } from './admin/any-broker.ts';
import { BackupCalls } from './admin/backups.ts';
import { callAllBrokers } from './admin/call-all-brokers.ts';
import { ClusterCalls } from './admin/cluster.ts';
import { ConfigCalls } from './admin/configs.ts';
import { GroupCalls } from './admin/groups.ts';
import { NamespaceCalls } from './admin/namespaces.ts';
import { QueueCalls } from './jobs/queues.ts';
import { ScheduleCalls } from './admin/schedules.ts';
import { SecurityCalls } from './admin/security.ts';
import { TopicCalls } from './admin/topics.ts';
import { TransactionCalls } from './admin/transactions.ts';

export interface AdminOptions extends ClientOptions {
  /** Settings by their Kafka names, e.g. `{ 'default.api.timeout.ms': 10_000 }`. */
  readonly config?: AdminConfigOptions | undefined;
}

/**
 * Inspects and changes a cluster. A call for one item, such as `topics.create`, rejects with its error. A
 * call whose name ends in `Many` takes a list, and returns a result with an `error` for each item. So do the
 * calls that return a `PartitionOutcome` for each partition.
 *
 * Every call can reject with `BrokersUnreachable`, with an `*_AUTHORIZATION_FAILED` error, or with the last
 * retriable error after `default.api.timeout.ms`. After REQUEST_TIMED_OUT or NETWORK_EXCEPTION, a change may
 * still have taken effect.
 *
 * @example
 * await using admin = new Admin({ brokers: ['localhost:9290'] });
 * await admin.topics.create({ name: 'orders', partitions: 6 });
 */
export class Admin {
  readonly #wiring: Wiring;
  /** Topics with their partitions and records. */
  readonly topics: TopicCalls;
  /** Consumer groups and share groups, with their offsets, bindings and dead letters. */
  readonly groups: GroupCalls;
  /** Queues and their jobs. */
  readonly queues: QueueCalls;
  /** Records that are delivered later. */
  readonly schedules: ScheduleCalls;
  /** The transactions of producers. */
  readonly transactions: TransactionCalls;
  /** Nodes, the controller quorum, the placement of partitions and the connections of clients. */
  readonly cluster: ClusterCalls;
  /** The backups of the cluster in its bucket. */
  readonly backups: BackupCalls;
  /** The settings of topics, brokers and groups. */
  readonly configs: ConfigCalls;
  /** Users, ACLs and quotas. */
  readonly security: SecurityCalls;
  /** Namespaces with their users, defaults and limits. */
  readonly namespaces: NamespaceCalls;

  /** Throws INVALID_CONFIG for an invalid address or setting. */
  constructor(options: AdminOptions) {
    const settings = adminSettings(options.config);
    const wiring = createWiring(options);
    const any = new AnyBroker(wiring, settings);
    const leaders = new LeaderCalls({ ...wiring, ...settings });
    const brokers = async () => (await this.cluster.describe({ allowStale: true })).brokers;
    const context = { wiring, settings, any, leaders, brokers };
    this.#wiring = wiring;
    this.cluster = new ClusterCalls(context);
    this.backups = new BackupCalls(context);
    this.configs = new ConfigCalls(any);
    this.topics = new TopicCalls(context, this.configs);
    this.groups = new GroupCalls(context, this.configs, this.topics);
    this.transactions = new TransactionCalls(context);
    this.security = new SecurityCalls(any);
    this.namespaces = new NamespaceCalls(any, options.namespace);
    this.schedules = new ScheduleCalls(
      leaders,
      settings,
      async (send) => callAllBrokers(wiring.connections, await brokers(), send),
      options.namespace,
    );
    this.queues = new QueueCalls(context, this);
  }

  /** Closes the connections. Calls in progress fail. Idempotent. */
  close(): Promise<void> {
    this.queues.eventLog.close();
    this.#wiring.metadata.close();
    this.#wiring.connections.close();
    return Promise.resolve();
  }

  /** Calls `close` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
