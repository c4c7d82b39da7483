// A cluster of whole nodes on simulated ports, with default settings.

import { expect } from 'chai';
import { brokerConfigs, resolveConfig, type Listener } from '@tidemark/config';
import { DiskError, type NodeId } from '@tidemark/core';
import { nodeSettings, openNode, type NodeSettings, type OpenNode } from '@tidemark/node';
import type { Codecs } from '@tidemark/record';
import {
  DiskHang,
  SimClock,
  SimDisk,
  SimKeyValueStore,
  SimNetwork,
  SimPrng,
  withSmallReserve,
} from '@tidemark/simulation';

interface Machine {
  readonly node: OpenNode;
  readonly hang: DiskHang;
  /** Leaves no free space on the disk and in the store, or unlimited space. */
  readonly setFull: (isFull: boolean) => void;
  readonly errors: readonly string[];
  /** Stops the node, and starts it again on a disk without free space. */
  readonly restartFull: () => Promise<Machine>;
  /**
   * Starts the node again after it was closed. `prepare` can add faults to the storage of the new process.
   */
  readonly startAgain: (prepare?: (disk: SimDisk, store: SimKeyValueStore) => void) => Promise<Machine>;
  readonly disk: SimDisk;
}

interface ClusterOptions extends Pick<NodeSettings['replicas'], 'coordinatorLogs'> {
  readonly hasRealReserve?: boolean;
  /** Changes the settings of a node at each start. */
  readonly adjust?: (settings: NodeSettings) => NodeSettings;
}

export async function startCluster(
  count: number,
  settings = '',
  { hasRealReserve = false, coordinatorLogs, adjust = (unchanged) => unchanged }: ClusterOptions = {},
) {
  const clock = new SimClock();
  const network = new SimNetwork({ clock, prng: new SimPrng(2) });
  const ids = Array.from({ length: count }, (_, at) => at + 1);
  const voters = ids.map((id) => `${id}@node-${id}:9291`).join(',');
  /** How far the clock of each host is ahead, by node ID. */
  const aheadMs = new Map<number, number>();
  let startCount = 0;
  const start = async (id: number, former?: readonly [SimDisk, SimKeyValueStore]): Promise<Machine> => {
    const file = `node.id=${id}\ncluster.id=test\ncontroller.quorum.voters=${voters}\n${settings}`;
    const resolved = resolveConfig(brokerConfigs, { file });
    if (!resolved.ok) throw new RangeError('not a configuration');
    const defaults = adjust(nodeSettings(resolved.config));
    const limits = { ...defaults.replicas.coordinatorLogs, ...coordinatorLogs };
    const usual = { ...defaults, replicas: { ...defaults.replicas, coordinatorLogs: limits } };
    const hang = new DiskHang();
    const errors: string[] = [];
    const [disk, store] = former ?? [new SimDisk({ clock, hang }), new SimKeyValueStore({ clock, hang })];
    const setFull = (isFull: boolean): void => {
      disk.capacityBytes = isFull ? 0 : Infinity;
      store.capacityBytes = disk.capacityBytes;
    };
    const peer: Listener = { name: 'PEER', kind: 'PEER', host: `node-${id}`, port: 9291 };
    const node = await openNode(
      {
        clock: {
          wallMs: () => clock.wallMs() + (aheadMs.get(id) ?? 0),
          monotonicMs: () => clock.monotonicMs(),
          setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
        },
        // A restarted process must not draw the incarnation ID of an earlier one.
        prng: new SimPrng(++startCount),
        disk,
        directory: '/data',
        codecs: {} as Codecs,
        // As LevelDB, which writes new files when it is opened.
        openStore: () =>
          disk.usedBytes < disk.capacityBytes
            ? Promise.resolve(store)
            : Promise.reject(new DiskError('ENOSPC', 'metadata', 'open')),
        openNetwork: () => network.join(id as NodeId),
        advertised: [peer],
        log: { info: () => undefined, warn: () => undefined, error: (_, line) => void errors.push(line) },
        failure: { isRaised: false, raise: (cause) => expect.fail(String(cause)) },
        observer: {},
      },
      hasRealReserve ? usual : withSmallReserve(usual),
    );
    const restartFull = async (): Promise<Machine> => {
      // The logs cannot be closed cleanly if the disk is full already.
      await node.close(noClients).catch(() => undefined);
      const full = disk.passOn({ clock });
      full.capacityBytes = full.usedBytes;
      return start(id, [full, store.fork('all', new SimPrng(id), { clock })]);
    };
    const startAgain: Machine['startAgain'] = (prepare) => {
      const storage = [
        disk.passOn({ clock, capacityBytes: disk.capacityBytes }),
        store.fork('all', new SimPrng(id), { clock }),
      ] as const;
      prepare?.(...storage);
      return start(id, storage);
    };
    return { node, hang, setFull, errors, restartFull, startAgain, disk };
  };
  const machines = await clock.settle(Promise.all(ids.map((id) => start(id))));
  await clock.advance(2_000);
  const controller = (): Machine => machines.find(({ node }) => node.metadata.isActive)!;
  const fenced = (): readonly number[] =>
    ids.filter((id) => controller().node.metadata.image.broker(id)!.fenced);
  return { clock, network, aheadMs, machines, controller, fenced };
}

export const noClients = { stop: () => undefined, drained: () => Promise.resolve() };
