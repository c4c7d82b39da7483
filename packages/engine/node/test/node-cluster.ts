// A cluster of whole nodes on simulated ports, with default settings.

import { expect } from 'chai';
import { brokerConfigs, resolveConfig, type Listener } from '@tidemark/config';
import type { NodeId } from '@tidemark/core';
import { nodeSettings, openNode, type OpenNode } from '@tidemark/node';
import type { Codecs } from '@tidemark/record';
import { DiskHang, SimClock, SimDisk, SimKeyValueStore, SimNetwork, SimPrng } from '@tidemark/simulation';

interface Machine {
  readonly node: OpenNode;
  readonly hang: DiskHang;
  /** Leaves no free space on the disk and in the store, or unlimited space. */
  readonly setFull: (isFull: boolean) => void;
  readonly errors: readonly string[];
}

export async function startCluster(count: number, settings = '') {
  const clock = new SimClock();
  const network = new SimNetwork({ clock, prng: new SimPrng(2) });
  const ids = Array.from({ length: count }, (_, at) => at + 1);
  const voters = ids.map((id) => `${id}@node-${id}:9291`).join(',');
  const start = async (id: number): Promise<Machine> => {
    const file = `node.id=${id}\ncluster.id=test\ncontroller.quorum.voters=${voters}\n${settings}`;
    const resolved = resolveConfig(brokerConfigs, { file });
    if (!resolved.ok) throw new RangeError('not a configuration');
    const hang = new DiskHang();
    const errors: string[] = [];
    const [disk, store] = [new SimDisk({ clock, hang }), new SimKeyValueStore({ clock, hang })];
    const setFull = (isFull: boolean): void => {
      disk.capacityBytes = isFull ? 0 : Infinity;
      store.capacityBytes = disk.capacityBytes;
    };
    const peer: Listener = { name: 'PEER', kind: 'PEER', host: `node-${id}`, port: 9291 };
    const node = await openNode(
      {
        clock,
        prng: new SimPrng(id),
        disk,
        directory: '/data',
        codecs: {} as Codecs,
        openStore: () => Promise.resolve(store),
        openNetwork: () => network.join(id as NodeId),
        advertised: [peer],
        log: { info: () => undefined, warn: () => undefined, error: (_, line) => void errors.push(line) },
        failure: { isRaised: false, raise: (cause) => expect.fail(String(cause)) },
        observer: {},
      },
      nodeSettings(resolved.config),
    );
    return { node, hang, setFull, errors };
  };
  const machines = await clock.settle(Promise.all(ids.map(start)));
  await clock.advance(2_000);
  const controller = (): Machine => machines.find(({ node }) => node.metadata.isActive)!;
  const fenced = (): readonly number[] =>
    ids.filter((id) => controller().node.metadata.image.broker(id)!.fenced);
  return { clock, machines, controller, fenced };
}

export const noClients = { stop: () => undefined, drained: () => Promise.resolve() };
