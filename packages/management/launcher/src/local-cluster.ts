// A cluster of server processes on this machine. It chooses the ports, listeners, voters and directories of
// the nodes, which keep all of them when they restart.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from './free-ports.ts';
import {
  isPortInUse,
  MAX_PORT_ATTEMPTS,
  ServerProcess,
  type ListenerAddresses,
  type ServerOptions,
  type ServerSettings,
} from './server-process.ts';

export type ListenerName = keyof ListenerAddresses;
export type Roles = 'broker,controller' | 'controller' | 'broker';
type Ports = Readonly<Partial<Record<ListenerName, number>>>;
type ProcessOptions = Omit<ServerOptions, 'settings'>;

/** One node. Its process options and settings override those of the cluster. */
export interface NodeSpec extends Partial<ProcessOptions> {
  readonly id: number;
  /** The node's `process.roles`. Default: `broker,controller`. */
  readonly roles?: Roles;
  readonly settings?: ServerSettings;
  /** The node is not started with the others, and is not one of the initial voters. */
  readonly joinsLater?: boolean;
  /**
   * Default: free ports, which are reserved until `dispose`. With 0, the system chooses another port at each
   * start, so a voter needs a proxy for its PEER port: see `votersSeenBy`.
   */
  readonly ports?: Ports;
  /** The working directory, relative to that of the cluster. Default: `node-ID`. */
  readonly directory?: string;
}

export interface LocalClusterOptions extends ProcessOptions {
  /** A number stands for the nodes 1 to N, each with both roles. */
  readonly nodes: number | readonly NodeSpec[];
  /** Settings of all nodes. They override the cluster's generated settings. */
  readonly settings?: ServerSettings;
  /** Default: CLIENT and PEER. A single node can do without PEER, and then gets no list of voters. */
  readonly listeners?: readonly ListenerName[];
  /** An absolute path, which `dispose` keeps. Default: a temporary directory, which `dispose` removes. */
  readonly directory?: string;
  /**
   * Returns `controller.quorum.voters` for one node, given the PEER ports of all nodes. Use it to put
   * `PeerProxies` between the nodes.
   */
  readonly votersSeenBy?: (id: number, peerPorts: ReadonlyMap<number, number>) => Promise<string>;
}

/**
 * Detects a failed node within 2 s instead of 9 s, for tests and demos that do not depend on the defaults.
 */
export const FAST_FAILOVER: ServerSettings = {
  'controller.quorum.election.timeout.ms': '300',
  'controller.quorum.fetch.timeout.ms': '600',
  'broker.session.timeout.ms': '2000',
  'broker.heartbeat.interval.ms': '300',
};

const HOST = '127.0.0.1';

type PlacedNode = NodeSpec & { readonly ports: Ports };

export class LocalNode extends ServerProcess {
  readonly id: number;
  readonly roles: Roles;
  readonly joinsLater: boolean;
  /** The configured ports. Unlike `listeners`, they are known before the first start. */
  readonly ports: Ports;

  constructor(parent: string, cluster: LocalClusterOptions, spec: PlacedNode, voters: string) {
    const { id, roles = 'broker,controller', joinsLater = false, ports, directory = `node-${id}` } = spec;
    super(join(parent, directory), {
      ...cluster,
      ...spec,
      settings: {
        'cluster.id': 'local',
        'node.id': `${id}`,
        'process.roles': roles,
        ...(voters === '' ? {} : { 'controller.quorum.voters': voters }),
        listeners: listenersOn(ports),
        ...cluster.settings,
        ...spec.settings,
      },
    });
    this.id = id;
    this.roles = roles;
    this.joinsLater = joinsLater;
    this.ports = ports;
  }
}

export class LocalCluster {
  readonly directory: string;
  readonly nodes: readonly LocalNode[];
  /** `controller.quorum.voters`, without proxies. */
  readonly voters: string;
  readonly #isTemporary: boolean;
  readonly #reservation: AbortController;

  private constructor(
    directory: string,
    isTemporary: boolean,
    nodes: readonly LocalNode[],
    voters: string,
    reservation: AbortController,
  ) {
    this.#reservation = reservation;
    this.directory = directory;
    this.#isTemporary = isTemporary;
    this.nodes = nodes;
    this.voters = voters;
  }

  /** Configures the nodes without starting them. */
  static async create(options: LocalClusterOptions): Promise<LocalCluster> {
    const reservation = new AbortController();
    const specs = await assignPorts(options, reservation.signal);
    const voters = specs
      .filter(
        ({ roles, joinsLater, ports }) =>
          roles !== 'broker' && joinsLater !== true && ports.PEER !== undefined,
      )
      .map(({ id, ports }) => `${id}@${HOST}:${ports.PEER}`)
      .join(',');
    const peerPorts = new Map(specs.map(({ id, ports }) => [id, ports.PEER ?? 0]));
    const seen: string[] = [];
    for (const { id } of specs) seen.push((await options.votersSeenBy?.(id, peerPorts)) ?? voters);
    const directory = options.directory ?? (await mkdtemp(join(tmpdir(), 'tidemark-cluster-')));
    const nodes = specs.map((spec, at) => new LocalNode(directory, options, spec, seen[at]!));
    return new LocalCluster(directory, options.directory === undefined, nodes, voters, reservation);
  }

  /**
   * Resolves when all nodes accept clients, except nodes with `joinsLater`. If it rejects, no node is left
   * running. If another process takes a port first, a cluster in a temporary directory starts again on other
   * ports.
   */
  static async start(options: LocalClusterOptions): Promise<LocalCluster> {
    for (let attempt = 1; ; attempt++) {
      const cluster = await LocalCluster.create(options);
      try {
        await Promise.all(cluster.nodes.filter((node) => !node.joinsLater).map((node) => node.start()));
        return cluster;
      } catch (error) {
        await cluster.dispose();
        // Retries with new ports only in a temporary directory, because a directory that is kept may already
        // contain the old addresses of the voters.
        if (!cluster.#isTemporary || !isPortInUse(error) || attempt === MAX_PORT_ATTEMPTS) throw error;
      }
    }
  }

  node(id: number): LocalNode {
    const found = this.nodes.find((node) => node.id === id);
    if (found === undefined) throw new RangeError(`the cluster has no node ${id}`);
    return found;
  }

  /** `host:port` of this listener on each node that has it. Throws if a node has never been started. */
  addresses(listener: ListenerName = 'CLIENT'): string[] {
    return this.nodes.flatMap(({ listeners }) => listeners[listener] ?? []);
  }

  /** The end of each node's log, for failure reports. */
  get stderr(): string {
    return this.nodes.map(({ id, stderr }) => `--- node ${id}\n${stderr}`).join('');
  }

  /** Shuts all nodes down cleanly and returns their exit codes. */
  stop(): Promise<(number | null)[]> {
    return Promise.all(this.nodes.map((node) => node.stop()));
  }

  /** Kills all nodes, releases their ports, and removes the directory if it is temporary. */
  async dispose(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    this.#reservation.abort();
    if (this.#isTemporary) await rm(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

async function assignPorts(
  { nodes, listeners = ['CLIENT', 'PEER'] }: LocalClusterOptions,
  released: AbortSignal,
): Promise<readonly PlacedNode[]> {
  const specs: readonly NodeSpec[] =
    typeof nodes === 'number' ? Array.from({ length: nodes }, (_, at) => ({ id: at + 1 })) : nodes;
  // A dedicated controller refuses to start with a listener for Kafka clients.
  const served = ({ roles }: NodeSpec) =>
    listeners.filter((name) => name !== 'KAFKA' || roles !== 'controller');
  const missing = specs.flatMap((spec) => served(spec).filter((name) => spec.ports?.[name] === undefined));
  const free = [...(await freePorts(missing.length, released))];
  return specs.map((spec) => ({
    ...spec,
    ports: Object.fromEntries(served(spec).map((name) => [name, spec.ports?.[name] ?? free.pop()!])),
  }));
}

function listenersOn(ports: Ports): string {
  return Object.entries(ports)
    .map(([name, port]) => `${name}://${HOST}:${port}`)
    .join(',');
}
