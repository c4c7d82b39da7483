// The faults of a chaos run. Each one ends before the next starts. At most one of the three nodes is down or
// isolated at a time. `skipped` returns why a fault is not possible on this machine.
import { setTimeout as pause } from 'node:timers/promises';
import type { Admin, PartitionOutcome } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import type { PeerProxies } from '@tidemark/launcher';
import { eventually } from '../../test/eventually.ts';
import { type Cluster, type ClusterNode } from '../../test/integration/cluster.ts';
import { hangDisk, hangingCalls } from './hanging-disk.ts';
import { fullIsr } from './in-sync.ts';
import type { SmallDisk } from './small-disk.ts';

export interface FaultContext {
  readonly cluster: Cluster;
  readonly links: PeerProxies;
  readonly admin: Admin;
  readonly topics: readonly string[];
  /** Returns a random integer below `bound`. */
  readonly draw: (bound: number) => number;
  /** Duration of faults that the cluster detects immediately. */
  readonly shortMs: number;
  /**
   * Duration of faults that the cluster detects when a session expires. It is longer than the session and the
   * following recovery.
   */
  readonly longMs: number;
  /** A node with a small disk, or why no disk can be filled. */
  readonly disk: { readonly node: ClusterNode; readonly small: SmallDisk } | string;
  /** Why no disk can hang. Undefined if they can. */
  readonly cannotHang?: string | undefined;
  /** A node whose process no fault ends. */
  readonly spared?: ClusterNode;
}

export interface Fault {
  readonly name: string;
  /**
   * `progress`: one broker is down or isolated, and the others must continue. `none`: the fault ends before
   * the cluster detects it, or no broker is lost.
   */
  readonly promise: 'progress' | 'none';
  /** The fault keeps all replicas in sync. */
  readonly isGentle?: true;
  readonly skipped?: (context: FaultContext) => string | undefined;
  /** Resolves when the fault has ended. Calls `notify` with a description once it has started. */
  readonly run: (context: FaultContext, notify: (what: string) => void) => Promise<void>;
}

async function leaderOfSome({ cluster, admin, topics, draw }: FaultContext): Promise<ClusterNode> {
  const described = await admin.topics.describe(topics[draw(topics.length)]!);
  const led = described.partitions.filter(({ leaderId }) => leaderId >= 0);
  return led.length === 0
    ? cluster.nodes[draw(cluster.nodes.length)]!
    : cluster.node(led[draw(led.length)]!.leaderId);
}

async function followerOfSome(context: FaultContext): Promise<ClusterNode> {
  const leader = await leaderOfSome(context);
  const others = context.cluster.nodes.filter((node) => node !== leader);
  return others[context.draw(others.length)]!;
}

type Pick = (context: FaultContext) => Promise<ClusterNode> | ClusterNode;
const anyNode: Pick = ({ cluster, draw }) => cluster.nodes[draw(cluster.nodes.length)]!;
const controller: Pick = ({ cluster }) => cluster.leader();

/** `node`, or another one if `node` is spared. */
export function killable({ cluster, spared, draw }: FaultContext, node: ClusterNode): ClusterNode {
  if (node !== spared) return node;
  const others = cluster.nodes.filter((other) => other !== spared);
  return others[draw(others.length)]!;
}

/** The node's port refuses connections until it is back, also through the links. */
export async function killed(
  { links }: FaultContext,
  node: ClusterNode,
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  await Promise.all([node.server.kill(), links.refuse(node.id)]);
  await meanwhile().finally(() => links.accept(node.id));
  await node.start();
}

function kill(name: string, pick: Pick): Fault {
  return {
    name,
    promise: 'progress',
    run: async (context, notify) => {
      const node = killable(context, await pick(context));
      notify(`node ${node.id}`);
      await killed(context, node, () => pause(context.shortMs));
    },
  };
}

function freeze(
  name: string,
  promise: Fault['promise'],
  lasts: (context: FaultContext) => number,
  pick: Pick,
): Fault {
  return {
    name,
    promise,
    run: async (context, notify) => {
      const node = await pick(context);
      node.server.freeze();
      notify(`node ${node.id}`);
      try {
        await pause(lasts(context));
      } finally {
        node.server.resume();
      }
    },
  };
}

function network(name: string, pick: Pick, begin: (links: PeerProxies, id: number) => void): Fault {
  return {
    name,
    promise: 'progress',
    run: async (context, notify) => {
      const node = await pick(context);
      begin(context.links, node.id);
      notify(`node ${node.id}`);
      try {
        await pause(context.longMs);
      } finally {
        context.links.heal();
      }
    },
  };
}

const rollingRestart: Fault = {
  name: 'rolling-restart',
  promise: 'none',
  run: async ({ cluster, admin, topics, spared }, notify) => {
    for (const node of cluster.nodes.filter((each) => each !== spared)) {
      notify(`node ${node.id}`);
      const code = await node.server.stop();
      if (code !== 0) throw new Error(`node ${node.id} exited with ${code} on SIGTERM`);
      await node.start();
      await fullIsr(admin, topics, cluster.nodes.length, 60_000);
    }
  },
};

const INSIST_MS = 60_000;

/** Retries while the cluster is busy, for example with the previous fault. */
async function insist<T>(send: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + INSIST_MS;
  for (;;) {
    try {
      return await send();
    } catch (error) {
      const isRetriable = error instanceof TidemarkError && error.retriable;
      if (!isRetriable || performance.now() > deadline) throw error;
      await pause(250);
    }
  }
}

function checked(outcomes: readonly PartitionOutcome[]): void {
  for (const { error } of outcomes) if (error !== undefined) throw error;
}

async function somePartition({ admin, topics, draw }: FaultContext): Promise<{
  readonly topic: string;
  readonly partition: number;
  readonly replicas: readonly number[];
}> {
  const topic = topics[draw(topics.length)]!;
  const { partitions } = await admin.topics.describe(topic);
  return { topic, ...partitions[draw(partitions.length)]! };
}

const electLeaders: Fault = {
  name: 'elect-leaders',
  promise: 'none',
  isGentle: true,
  run: async (context, notify) => {
    const { admin, shortMs } = context;
    const { topic, partition, replicas } = await somePartition(context);
    const brokerIds = [...replicas.slice(1), replicas[0]!];
    await insist(async () =>
      checked(await admin.cluster.reassignPartitions([{ topic, partition, brokerIds }])),
    );
    // It is fine if the replica already leads or is not in sync at the moment.
    await insist(() => admin.cluster.electLeaders('preferred'));
    notify(`${topic}-${partition}: ${replicas.join(',')} -> ${brokerIds.join(',')}`);
    await pause(shortMs / 2);
  },
};

/** Removes a replica, which deletes its data, and adds it again, which copies everything. */
const reassign: Fault = {
  name: 'reassign',
  promise: 'none',
  run: async (context, notify) => {
    const { admin, cluster, topics } = context;
    const { topic, partition, replicas } = await somePartition(context);
    const gone = replicas[context.draw(replicas.length)]!;
    const fewer = replicas.filter((id) => id !== gone);
    notify(
      `${topic}-${partition}: ${replicas.join(',')} -> ${fewer.join(',')} -> ${[gone, ...fewer].join(',')}`,
    );
    await moved(admin, topic, partition, fewer);
    await moved(admin, topic, partition, [gone, ...fewer]);
    await fullIsr(admin, topics, cluster.nodes.length, 60_000);
  },
};

async function moved(
  admin: Admin,
  topic: string,
  partition: number,
  brokerIds: readonly number[],
): Promise<void> {
  await insist(async () =>
    checked(await admin.cluster.reassignPartitions([{ topic, partition, brokerIds }])),
  );
  await eventually(`${topic}-${partition} at ${brokerIds.join(',')}`, async () => {
    const { partitions } = await admin.topics.describe(topic);
    const { replicas, inSyncReplicas } = partitions.find((each) => each.partition === partition)!;
    return replicas.join() === brokerIds.join() && inSyncReplicas.length === replicas.length
      ? true
      : undefined;
  });
}

const transferController: Fault = {
  name: 'transfer-controller',
  promise: 'none',
  isGentle: true,
  run: async ({ admin, shortMs }, notify) => {
    const { leaderId } = await insist(() => admin.cluster.describeQuorum());
    // The response may be lost with the old leader, so check first whether the leadership has already moved.
    const next = await insist(async () => {
      const known = (await admin.cluster.describeQuorum()).leaderId;
      return known === leaderId ? await admin.cluster.transferLeadership() : known;
    });
    notify(`from node ${leaderId} to node ${next}`);
    await pause(shortMs / 2);
  },
};

/** Removes a voter from the quorum, kills and restarts the node, and adds the voter again. */
const membership: Fault = {
  name: 'membership',
  promise: 'progress',
  run: async (context, notify) => {
    const { admin, cluster, draw, spared } = context;
    const voters = (await admin.cluster.describeQuorum()).voters.filter((each) => each.nodeId !== spared?.id);
    const voter = voters[draw(voters.length)]!;
    const { nodeId, directoryId } = voter;
    const node = cluster.node(nodeId);
    const [host, port] = node.peerAddress.split(':');
    const votes = async (): Promise<boolean> =>
      (await admin.cluster.describeQuorum()).voters.some((each) => each.nodeId === nodeId);
    // An earlier attempt may have succeeded without a response.
    await eventually(`node ${nodeId} no voter`, async () => {
      if (!(await votes())) return true;
      await admin.cluster.removeVoter({ nodeId, directoryId });
      return undefined;
    });
    notify(`node ${nodeId} was removed from the quorum and killed`);
    await killed(context, node, () => pause(context.shortMs));
    await eventually(`node ${nodeId} a voter`, async () => {
      if (await votes()) return true;
      await admin.cluster.addVoter({ nodeId, directoryId, host: host!, port: Number(port) });
      return undefined;
    });
  },
};

const diskFull: Fault = {
  name: 'disk-full',
  promise: 'none',
  skipped: ({ disk }) => (typeof disk === 'string' ? disk : undefined),
  run: async ({ disk, shortMs }, notify) => {
    if (typeof disk === 'string') throw new Error(disk);
    await disk.small.fill();
    notify(`node ${disk.node.id}`);
    try {
      await pause(shortMs);
    } finally {
      await disk.small.free();
    }
    if (disk.node.server.isRunning) return;
    notify(`node ${disk.node.id} has stopped and is being restarted`);
    await disk.node.start();
  },
};

/** The default of `disk.hang.timeout.ms`, and time for the other nodes to take over. */
const MIN_HANG_MS = 10_000;

const hangingDisk: Fault = {
  name: 'hang-disk',
  promise: 'progress',
  skipped: ({ cannotHang }) => cannotHang,
  run: async (context, notify) => {
    const { draw, longMs } = context;
    const isController = draw(2) === 0;
    const node = await (isController ? controller : leaderOfSome)(context);
    const calls = ([['syncs'], ['writes'], hangingCalls] as const)[draw(3)]!;
    const release = hangDisk(node.server.directory, calls);
    notify(`${calls.join(', ')} of node ${node.id}${isController ? ', the active controller' : ''}`);
    try {
      await pause(Math.max(longMs, MIN_HANG_MS));
    } finally {
      release();
    }
  },
};

/**
 * Kills a node and starts it with an empty disk. Ends when it votes and is in sync again, without any command
 * of an operator.
 */
const replaceDisk: Fault = {
  name: 'replace-disk',
  promise: 'progress',
  run: async (context, notify) => {
    const { admin, cluster, topics, disk } = context;
    const inSync = (): Promise<void> => fullIsr(admin, topics, cluster.nodes.length, 60_000);
    // Otherwise the node could have the only copy of some records.
    await inSync();
    const node = killable(context, await anyNode(context));
    const votingDirectory = async (): Promise<string | undefined> =>
      (await admin.cluster.describeQuorum()).voters.find(({ nodeId }) => nodeId === node.id)?.directoryId;
    const lost = await insist(votingDirectory);
    notify(`node ${node.id}`);
    await killed(context, node, async () => {
      if (typeof disk !== 'string' && disk.node === node) disk.small.empty();
      else await node.wipe();
      await pause(context.shortMs);
    });
    await eventually(`node ${node.id} a voter with its new disk`, async () => {
      const directoryId = await votingDirectory();
      return directoryId === lost ? undefined : directoryId;
    });
    await inSync();
  },
};

export const faults: readonly Fault[] = [
  kill('kill-leader', leaderOfSome),
  freeze('pause-long', 'progress', ({ longMs }) => longMs, leaderOfSome),
  electLeaders,
  network('isolate', leaderOfSome, (links, id) => links.set(id, 'both', 'stalled')),
  kill('kill-controller', controller),
  diskFull,
  network('one-way-from', anyNode, (links, id) => links.set(id, 'from', 'cut')),
  network('cannot-receive', leaderOfSome, (links, id) => links.hold(id, 'received')),
  transferController,
  rollingRestart,
  kill('kill-follower', followerOfSome),
  reassign,
  network('one-way-to', anyNode, (links, id) => links.set(id, 'to', 'stalled')),
  network('cannot-send', leaderOfSome, (links, id) => links.hold(id, 'sent')),
  freeze('pause-short', 'none', () => 3_000, anyNode),
  membership,
  network('slow-links', anyNode, (links, id) => links.set(id, 'both', 'open', 150)),
  kill('kill-random', anyNode),
  hangingDisk,
  replaceDisk,
];
