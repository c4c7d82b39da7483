// The launcher's `LocalCluster` for tests: it runs this build, and has clients for the cluster and for each
// node.
import { rm } from 'node:fs/promises';
import type { ChannelCredentials } from '@grpc/grpc-js';
import { Admin } from '@tidemark/client/admin';
import { Channel, clusterService, quorumService, type CallDefinition } from '@tidemark/grpc';
import {
  LocalCluster,
  type ListenerName,
  type LocalClusterOptions,
  type LocalNode,
  type LogLine,
  type Roles,
} from '@tidemark/launcher';
import type {
  DescribeClusterResponseOutput as DescribedCluster,
  DescribeQuorumResponseOutput as DescribedQuorum,
} from '@tidemark/messages';
import { eventually } from '../eventually.ts';
import { processOptions, runInProcess, type CommandResult, type ServerOptions } from './start-server.ts';

export interface ClusterOptions extends ServerOptions, Pick<LocalClusterOptions, 'nodes' | 'votersSeenBy'> {
  /** Credentials of the test's clients. Default: plaintext. */
  readonly credentials?: ChannelCredentials;
  /** Each node has a listener for Kafka clients. */
  readonly hasKafka?: boolean;
  /** Each node has an HTTP listener. */
  readonly hasHttp?: boolean;
}

type ChannelOptions = Pick<ClusterOptions, 'credentials'>;

const TRIES = 4;

/**
 * Settings with which a slow or frozen broker is never fenced. A killed node is still replaced soon, because
 * its host refuses connections. The timeouts of the quorum cannot outlast a test, because it needs them after
 * a split vote and to replace a voter's disk.
 *
 * A broker must keep all its ports in a restart, as in a `Cluster`. Otherwise, a controller that is elected
 * after the restart cannot tell that the previous process has ended, and waits ten minutes for its session.
 */
export const ONLY_KILLS_FAIL_OVER: Readonly<Record<string, string>> = {
  'controller.quorum.election.timeout.ms': '3000',
  'controller.quorum.fetch.timeout.ms': '10000',
  'broker.heartbeat.interval.ms': '300',
  'broker.session.timeout.ms': '600000',
  'broker.unreachable.timeout.ms': '0',
  'disk.hang.timeout.ms': '0',
};

export class ClusterNode {
  readonly id: number;
  readonly roles: Roles;
  /** `host:port`, also for the next one. */
  readonly address: string;
  readonly peerAddress: string;
  readonly server: LocalNode;
  readonly #channel: Channel;

  constructor(server: LocalNode, channel: ChannelOptions) {
    this.id = server.id;
    this.roles = server.roles;
    this.address = `127.0.0.1:${server.ports.CLIENT!}`;
    this.peerAddress = `127.0.0.1:${server.ports.PEER!}`;
    this.server = server;
    this.#channel = new Channel(this.address, { maxReconnectBackoffMs: 100, ...channel });
  }

  /**
   * Resolves when the node accepts clients. If another process temporarily uses a port that the node had
   * before, it retries.
   */
  start(): Promise<void> {
    return this.server.restart();
  }

  /**
   * Resolves when the node accepts clients. Restarts the process if it ends before that, like a supervisor.
   */
  async supervise(): Promise<void> {
    for (let tries = 1; ; tries++) {
      try {
        await this.start();
        return;
      } catch (error) {
        // The test killed the node again.
        if (tries === TRIES || String(error).includes('SIGKILL')) throw error;
      }
    }
  }

  /** Simulates a lost disk by removing the node's directory. */
  async wipe(): Promise<void> {
    if (this.server.isRunning) throw new Error(`node ${this.id} runs`);
    await rm(this.server.dataDirectory, { recursive: true, force: true });
  }

  /** Sends a request to this node only. */
  call<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    timeoutMs = 60_000,
  ): Promise<Response> {
    return this.#channel.unary(method, request, { timeoutMs });
  }

  /** The quorum according to this node, possibly outdated. */
  quorum(): Promise<DescribedQuorum> {
    return this.call(quorumService.DescribeQuorum, { allowStale: true });
  }

  /** The cluster according to this node, possibly outdated. */
  cluster(): Promise<DescribedCluster> {
    return this.call(clusterService.DescribeCluster, { allowStale: true });
  }

  logged(msg: string): readonly LogLine[] {
    return this.server.log.filter((line) => line.msg === msg);
  }

  async dispose(): Promise<void> {
    this.#channel.close();
    await this.server.dispose();
  }
}

export class Cluster {
  readonly nodes: readonly ClusterNode[];
  /** `controller.quorum.voters` in the configuration of the nodes. */
  readonly voters: string;
  readonly #local: LocalCluster;
  readonly #admins: Admin[] = [];
  readonly #channel: ChannelOptions;

  private constructor(local: LocalCluster, { credentials }: ChannelOptions) {
    this.#local = local;
    this.#channel = credentials === undefined ? {} : { credentials };
    this.voters = local.voters;
    this.nodes = local.nodes.map((node) => new ClusterNode(node, this.#channel));
  }

  /** Resolves when all nodes accept clients, except nodes with `joinsLater`. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const listeners: ListenerName[] = ['CLIENT', 'PEER'];
    if (options.hasKafka === true) listeners.push('KAFKA');
    if (options.hasHttp === true) listeners.push('HTTP');
    const settings = { 'cluster.id': 'test-cluster', ...options.settings };
    const local = await LocalCluster.start({ ...options, ...processOptions(options), listeners, settings });
    return new Cluster(local, options);
  }

  node(id: number): ClusterNode {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new Error(`the cluster has no node ${id}`);
    return found;
  }

  /** The client addresses of all nodes except `except`, e.g. for `--brokers`. */
  addresses(...except: readonly ClusterNode[]): readonly string[] {
    return this.nodes.filter((node) => !except.includes(node)).map(({ address }) => address);
  }

  /** An admin client that connects to these addresses, by default to all nodes. `dispose` closes it. */
  admin(addresses: readonly string[] = this.addresses()): Admin {
    const admin = new Admin({ brokers: addresses, channel: this.#channel });
    this.#admins.push(admin);
    return admin;
  }

  /** Runs `tidemark ARGS --brokers ...` in this process. */
  cli(args: readonly string[], input?: string): Promise<CommandResult> {
    return runInProcess([...args, '--brokers', this.addresses().join(',')], input);
  }

  /** The node that leads the quorum, confirmed by a linearizable read (read index). */
  async leader(): Promise<ClusterNode> {
    return eventually('a quorum leader', () => this.#leader());
  }

  /** The quorum according to its leader. */
  async quorum(): Promise<DescribedQuorum> {
    return eventually('the quorum status of the leader', async () => {
      const leader = await this.#leader();
      const reported = await leader?.call(quorumService.DescribeQuorum, {});
      return reported === undefined || reported.error !== null ? undefined : reported;
    });
  }

  /** The stderr output of all nodes, for failed tests. */
  get stderr(): string {
    return this.#local.stderr;
  }

  async dispose(): Promise<void> {
    await Promise.all(this.#admins.map((admin) => admin.close()));
    await Promise.all(this.nodes.map((node) => node.dispose()));
    await this.#local.dispose();
  }

  async #leader(): Promise<ClusterNode | undefined> {
    const requested = this.nodes.filter((node) => node.server.isRunning);
    const responses = await Promise.allSettled(
      requested.map((node) => node.call(quorumService.DescribeQuorum, { timeoutMs: 500 }, 1_000)),
    );
    return requested.find(({ id }, at) => {
      const response = responses[at]!;
      // Other nodes forward the request to the leader, so compare the node id.
      return response.status === 'fulfilled' && response.value.error === null && response.value.nodeId === id;
    });
  }
}

/** Formats durations as `what: n=10 p50=... p99=... max=... ms`. */
export function figures(what: string, durationsMs: readonly number[]): string {
  const sorted = [...durationsMs].sort((a, b) => a - b);
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.ceil(share * sorted.length) - 1)]!;
  return `${what}: n=${sorted.length} p50=${at(0.5)} p99=${at(0.99)} max=${sorted.at(-1)!} ms`;
}
