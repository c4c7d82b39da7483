// A broker in this process for tests of namespaces. Users log in on both protocols. The operator uses a
// listener without authentication.
import type { ClientOptions } from '@tidemark/client';
import { Admin, type NewNamespace } from '@tidemark/client/admin';
import { SecuredBroker } from '../../../packages/server/broker/test/security-harness.ts';
import { saslAuthenticate, saslHandshake } from '../../../packages/server/kafka/src/generated/apis.ts';
import { RawClient } from '../../../packages/server/kafka/test/raw-client.ts';

export const loginOf = (user: string, password = `${user}-password`) =>
  ({
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'SCRAM-SHA-256',
    'sasl.username': user,
    'sasl.password': password,
  }) as const;

export class NamespaceBroker {
  readonly secured: SecuredBroker;
  readonly brokers: readonly string[];
  readonly operator: Admin;
  readonly #clients: { close(): unknown }[] = [];

  private constructor(secured: SecuredBroker) {
    this.secured = secured;
    this.brokers = [`127.0.0.1:${secured.port('CLIENT')}`];
    this.operator = new Admin({ brokers: this.brokers });
  }

  static async start(settings: Readonly<Record<string, string>> = {}): Promise<NamespaceBroker> {
    const secured = await SecuredBroker.start({
      listeners: ['CLIENT', 'CLIENT_SASL', 'HTTP', 'KAFKA', 'PEER']
        .map((name) => `${name}://127.0.0.1:0`)
        .join(),
      'listener.security.protocol.map': 'CLIENT_SASL:SASL_PLAINTEXT,KAFKA:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256,PLAIN',
      'authorizer.class.name': '',
      'super.users': '',
      'group.initial.rebalance.delay.ms': '0',
      'offsets.topic.num.partitions': '2',
      'transaction.state.log.num.partitions': '2',
      'share.coordinator.state.topic.num.partitions': '1',
      ...settings,
    });
    return new NamespaceBroker(secured);
  }

  /** Creates a namespace with a user of the same name, and returns the options of its clients. */
  async create(namespace: string, options: NewNamespace = {}) {
    await this.operator.namespaces.create(namespace, {
      users: [namespace],
      allowAnonymous: true,
      ...options,
    });
    await this.secured.createUser(namespace, `${namespace}-password`);
    const brokers = [`127.0.0.1:${this.secured.port('CLIENT_SASL')}`];
    return { brokers, namespace, config: loginOf(namespace) } satisfies ClientOptions;
  }

  async kafka(user: string): Promise<RawClient> {
    const client = await RawClient.connect(this.secured.port('KAFKA'));
    this.own({ close: () => client.socket.destroy() });
    await client.call(saslHandshake, 1, { mechanism: 'PLAIN' });
    const { errorCode, errorMessage } = await client.call(saslAuthenticate, 1, {
      authBytes: Buffer.from(`\0${user}\0${user}-password`),
    });
    if (errorCode !== 0) throw new Error(String(errorMessage));
    return client;
  }

  /** `closeClients` closes it. */
  own<T extends { close(): unknown }>(client: T): T {
    this.#clients.push(client);
    return client;
  }

  async closeClients(): Promise<void> {
    await Promise.all(this.#clients.splice(0).map((client) => client.close()));
  }

  async stop(): Promise<void> {
    await this.closeClients();
    await this.operator.close();
    await this.secured.stop();
  }
}
