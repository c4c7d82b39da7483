// A cluster of real processes on this machine. Each node is a `tidemark server` with its own directory and ports, which it keeps when it is
// killed, frozen or loses its disk. `dispose` ends all processes by pid and removes all files.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { ChannelCredentials } from '@grpc/grpc-js';
import { Admin } from '@tidemark/client';
import { Channel, clusterService, quorumService, type CallDefinition } from '@tidemark/grpc';
import { freePorts, type LogLine } from '@tidemark/launcher';
import type {
  DescribeClusterResponseOutput as DescribedCluster,
  DescribeQuorumResponseOutput as DescribedQuorum,
} from '@tidemark/messages';
import { runCommand, ServerProcess, type CommandResult } from './start-server.ts';

export type Roles = 'broker,controller' | 'controller' | 'broker';

export interface NodeSpec {
  readonly id: number;
  /** Default: both. */
  readonly roles?: Roles;
  /** Settings of this node, which override those of the cluster. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The node is not started with the others. If it is a controller, `controller.quorum.voters` does not contain it. */
  readonly joinsLater?: boolean;
}

export interface ClusterOptions {
  readonly nodes: readonly NodeSpec[];
  readonly settings?: Readonly<Record<string, string>>;
  /** Node.js options, such as `--cpu-prof`. */
  readonly nodeOptions?: readonly string[];
  /** Additional environment variables of all nodes. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /**
   * Returns `controller.quorum.voters` for a node, given the peer ports of all nodes. Tests use it to put their own links between nodes.
   */
  readonly votersSeenBy?: (id: number, peerPorts: ReadonlyMap<number, number>) => Promise<string>;
  /** Credentials of the test's clients. Default: plaintext. */
  readonly credentials?: ChannelCredentials;
  /** Each node has a listener for Kafka clients. */
  readonly hasKafka?: boolean;
  /** Each node also has an HTTP listener, on another port after each start. */
  readonly hasHttp?: boolean;
}

/** Short timeouts, for tests that do not depend on the defaults. */
export const HASTY: Readonly<Record<string, string>> = {
  'controller.quorum.election.timeout.ms': '300',
  'controller.quorum.fetch.timeout.ms': '600',
  'broker.session.timeout.ms': '2000',
  'broker.heartbeat.interval.ms': '300',
};

const POLL_MS = 20;
const TRIES = 4;

/** Calls `look` repeatedly until it returns a value other than undefined. After `withinMs` it throws an error with `what`. */
export async function eventually<T>(
  what: string,
  withinMs: number,
  look: () => Promise<T | undefined> | T | undefined,
): Promise<T> {
  const deadline = performance.now() + withinMs;
  let last = '';
  for (;;) {
    try {
      const found = await look();
      if (found !== undefined) return found;
    } catch (error) {
      last = `; at last: ${String(error)}`;
    }
    if (performance.now() >= deadline) throw new Error(`within ${withinMs} ms not seen: ${what}${last}`);
    await pause(POLL_MS);
  }
}

export class ClusterNode {
  readonly id: number;
  readonly roles: Roles;
  /** `host:port`, also for the next one. */
  readonly address: string;
  readonly peerAddress: string;
  readonly server: ServerProcess;
  readonly #channel: Channel;

  constructor(
    id: number,
    roles: Roles,
    ports: NodePorts,
    server: ServerProcess,
    channel: Pick<ClusterOptions, 'credentials'> = {},
  ) {
    this.id = id;
    this.roles = roles;
    this.address = `127.0.0.1:${ports.client}`;
    this.peerAddress = `127.0.0.1:${ports.peer}`;
    this.server = server;
    this.#channel = new Channel(this.address, { maxReconnectBackoffMs: 100, ...channel });
  }

  /** Resolves when the node accepts clients. If another process temporarily uses a port that the node had before, it retries. */
  async start({ patient = true }: { readonly patient?: boolean } = {}): Promise<void> {
    for (let tries = 1; ; tries++) {
      try {
        await this.server.start();
        return;
      } catch (error) {
        if (!patient || !isPortTaken(error) || tries === TRIES) throw error;
      }
    }
  }

  /** Resolves when the node accepts clients. Restarts the process if it ends before that, like a supervisor. */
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
    timeoutMs = 5_000,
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

interface NodePorts {
  readonly client: number;
  readonly peer: number;
  /** Undefined without a Kafka listener. */
  readonly kafka?: number;
}

export class Cluster {
  readonly nodes: readonly ClusterNode[];
  /** `controller.quorum.voters` in the configuration of the nodes. */
  readonly voters: string;
  readonly #directory: string;
  readonly #admins: Admin[] = [];
  readonly #channel: Pick<ClusterOptions, 'credentials'>;

  private constructor(
    directory: string,
    options: ClusterOptions,
    ports: readonly NodePorts[],
    seen: ReadonlyMap<number, string>,
  ) {
    this.#directory = directory;
    this.#channel = channelOf(options);
    this.voters = options.nodes
      .flatMap(({ id, roles, joinsLater = false }, at) =>
        roles === 'broker' || joinsLater ? [] : [`${id}@127.0.0.1:${ports[at]!.peer}`],
      )
      .join(',');
    this.nodes = options.nodes.map((spec, at) => this.#node(spec, ports[at]!, options, seen.get(spec.id)));
  }

  /**
   * Resolves when all nodes accept clients, except those that join later. If another process has taken a port meanwhile, it starts again
   * with other ports.
   */
  static async start(options: ClusterOptions): Promise<Cluster> {
    for (let tries = 1; ; tries++) {
      const directory = await mkdtemp(join(tmpdir(), 'tidemark-cluster-'));
      const ports = await reservePorts(options);
      const peerPorts = new Map(options.nodes.map(({ id }, at) => [id, ports[at]!.peer]));
      const seen = new Map<number, string>();
      if (options.votersSeenBy !== undefined) {
        for (const { id } of options.nodes) seen.set(id, await options.votersSeenBy(id, peerPorts));
      }
      const cluster = new Cluster(directory, options, ports, seen);
      const first = cluster.nodes.filter((_, at) => options.nodes[at]!.joinsLater !== true);
      const started = await Promise.allSettled(first.map((node) => node.start({ patient: false })));
      const failed = started.flatMap((result) =>
        result.status === 'rejected' ? [result.reason as Error] : [],
      );
      if (failed.length === 0) return cluster;
      await cluster.dispose();
      if (!failed.some(isPortTaken) || tries === TRIES) throw failed[0]!;
    }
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

  /** Runs `tidemark ARGS --brokers ...`. */
  cli(args: readonly string[], input?: string): Promise<CommandResult> {
    return runCommand(
      [...args, '--brokers', this.addresses().join(',')],
      input === undefined ? {} : { input },
    );
  }

  /** The node that leads the quorum, confirmed by a linearizable read (read index). */
  async leader(withinMs = 10_000, except?: ClusterNode): Promise<ClusterNode> {
    return eventually('a quorum leader', withinMs, () => this.#leader(except));
  }

  /** The quorum according to its leader. */
  async quorum(withinMs = 10_000): Promise<DescribedQuorum> {
    return eventually('the quorum status of the leader', withinMs, async () => {
      const leader = await this.#leader(undefined);
      const told = await leader?.call(quorumService.DescribeQuorum, {});
      return told === undefined || told.error !== null ? undefined : told;
    });
  }

  /** The stderr output of all nodes, for failed tests. */
  get stderr(): string {
    return this.nodes.map(({ id, server }) => `--- node ${id}\n${server.stderr}`).join('');
  }

  async dispose(): Promise<void> {
    await Promise.all(this.#admins.map((admin) => admin.close()));
    await Promise.all(this.nodes.map((node) => node.dispose()));
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #leader(except: ClusterNode | undefined): Promise<ClusterNode | undefined> {
    const asked = this.nodes.filter((node) => node !== except && node.server.isRunning);
    const answers = await Promise.allSettled(
      asked.map((node) => node.call(quorumService.DescribeQuorum, { timeoutMs: 500 }, 1_000)),
    );
    return asked.find(({ id }, at) => {
      const answer = answers[at]!;
      // Other nodes forward the request to the leader, so compare the node id.
      return answer.status === 'fulfilled' && answer.value.error === null && answer.value.nodeId === id;
    });
  }

  #node(spec: NodeSpec, ports: NodePorts, shared: ClusterOptions, voters: string = this.voters): ClusterNode {
    const { id, roles = 'broker,controller', settings = {} } = spec;
    const server = new ServerProcess(join(this.#directory, `node-${id}`), {
      settings: {
        'cluster.id': 'test-cluster',
        'node.id': `${id}`,
        'process.roles': roles,
        'controller.quorum.voters': voters,
        listeners: listenersOn(ports) + (shared.hasHttp === true ? ',HTTP://127.0.0.1:0' : ''),
        ...shared.settings,
        ...settings,
      },
      nodeOptions: shared.nodeOptions ?? [],
      environment: shared.environment,
    });
    return new ClusterNode(id, roles, ports, server, channelOf(shared));
  }
}

const channelOf = ({ credentials }: ClusterOptions): Pick<ClusterOptions, 'credentials'> =>
  credentials === undefined ? {} : { credentials };

async function reservePorts({ nodes, hasKafka = false }: ClusterOptions): Promise<readonly NodePorts[]> {
  const each = hasKafka ? 3 : 2;
  const ports = await freePorts(each * nodes.length);
  return nodes.map((_, at) => {
    const [client, peer, kafka] = ports.slice(each * at, each * (at + 1));
    return { client: client!, peer: peer!, ...(kafka === undefined ? {} : { kafka }) };
  });
}

function listenersOn({ client, peer, kafka }: NodePorts): string {
  const grpc = `CLIENT://127.0.0.1:${client},PEER://127.0.0.1:${peer}`;
  return kafka === undefined ? grpc : `${grpc},KAFKA://127.0.0.1:${kafka}`;
}

const isPortTaken = (error: unknown): boolean => String(error).includes('the port is in use');

/** Formats durations as `what: n=10 p50=... p99=... max=... ms`. */
export function figures(what: string, durationsMs: readonly number[]): string {
  const sorted = [...durationsMs].sort((a, b) => a - b);
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.ceil(share * sorted.length) - 1)]!;
  return `${what}: n=${sorted.length} p50=${at(0.5)} p99=${at(0.99)} max=${sorted.at(-1)!} ms`;
}
