// A whole node on simulated ports: what it does at startup and shutdown, and in which order.

import { expect } from 'chai';
import { brokerConfigs, resolveConfig, type Listener } from '@tidemark/config';
import { formatLevels } from '@tidemark/controller';
import { METADATA_VERSION_LEVEL, TidemarkError, type NodeId } from '@tidemark/core';
import { nodeSettings, openNode, StartupError, type FatalErrorHandler, type OpenNode } from '@tidemark/node';
import type { Codecs } from '@tidemark/record';
import {
  fileDamages,
  SimClock,
  SimDisk,
  SimKeyValueStore,
  SimNetwork,
  SimPrng,
  withSmallReserve,
} from '@tidemark/simulation';
import { noClients, startCluster } from './node-cluster.ts';

const peer: Listener = { name: 'PEER', kind: 'PEER', host: 'localhost', port: 9291 };

/** One machine. Each `start` runs another process on its disk and store. */
class Machine {
  readonly clock = new SimClock();
  readonly events: string[] = [];
  readonly failure: { isRaised: boolean; raise: FatalErrorHandler['raise'] } = {
    isRaised: false,
    raise: () => (this.failure.isRaised = true),
  };
  #disk = new SimDisk({ clock: this.clock });
  #store = new SimKeyValueStore({ clock: this.clock });
  readonly #network = new SimNetwork({ clock: this.clock, prng: new SimPrng(2) });

  start(file = '', highestLevel = METADATA_VERSION_LEVEL): Promise<OpenNode> {
    const resolved = resolveConfig(brokerConfigs, { file });
    if (!resolved.ok) throw new RangeError('not a configuration');
    // The previous process has closed the store, also if its start was rejected.
    this.#store = this.#store.fork('all', new SimPrng(3), { clock: this.clock });
    const log = (_fields: object, message: string): void => void this.events.push(message);
    const ports = {
      clock: this.clock,
      prng: new SimPrng(1),
      disk: this.#disk,
      codecs: {} as Codecs,
      directory: '/data',
      openStore: () => Promise.resolve(this.#store),
      openNetwork: () => this.#network.join(1 as NodeId),
      advertised: [peer],
      log: { info: () => undefined, warn: log, error: log },
      failure: this.failure,
      observer: {
        onStage: (stage: string) => this.events.push(stage.split(':')[0]!),
        onMetadata: () => this.events.push('metadata'),
        onBroker: () => this.events.push('broker'),
      },
    };
    const settings = { ...nodeSettings(resolved.config), highestLevel };
    return this.clock.settle(openNode(ports, withSmallReserve(settings)));
  }

  async stop(node: OpenNode): Promise<void> {
    this.events.length = 0;
    const isFenced = (): string =>
      node.metadata.image.broker(node.self)?.fenced === true ? 'fenced' : 'active';
    const closing = node.close({
      stop: () => void this.events.push(`stop while ${isFenced()}`),
      drained: () => {
        this.events.push('drained');
        return Promise.resolve();
      },
    });
    await this.clock.settle(closing);
  }

  get disk(): SimDisk {
    return this.#disk;
  }

  get names(): Promise<readonly string[]> {
    return this.clock.settle(this.#disk.list('.')).then((entries) => entries.map(({ name }) => name));
  }
}

describe('a node', () => {
  it('opens its partitions before it is unfenced, and keeps its identity after a restart', async () => {
    const machine = new Machine();
    const first = await machine.start();
    expect(machine.events).to.deep.equal([
      'joining the quorum',
      'metadata',
      'waiting to be registered with the controller',
      'broker',
      'opening the partitions',
      'catching up with the metadata',
    ]);
    const { directoryId } = first.metadata.self;
    await machine.stop(first);
    expect(machine.events, 'the controller fenced it before clients were disconnected').to.deep.equal([
      'stop while fenced',
      'drained',
    ]);
    expect(await machine.names).to.include('.clean-shutdown');
    const second = await machine.start();
    expect(second.metadata.self.directoryId).to.equal(directoryId);
    expect(second.clusterId).to.equal(first.clusterId);
    expect(second.broker!.epoch).to.be.above(first.broker!.epoch);
  });

  it('hands the controller role over without an election timeout when it shuts down', async () => {
    const { clock, controller, machines } = await startCluster(3);
    const { node } = controller();
    const closed = node.close(noClients);
    while (node.metadata.isActive) await clock.advance(10);
    await clock.advance(100);
    expect(machines.filter((each) => each.node.metadata.isActive)).to.have.length(1);
    await clock.settle(closed);
  });

  it('lets its clients leave before it stops serving them, if another broker can take them', async () => {
    for (const [count, expected] of [
      [3, ['departed', 'stop']],
      [1, ['stop']],
    ] as const) {
      const { clock, machines } = await startCluster(count);
      const events: string[] = [];
      const closed = machines[0]!.node.close({
        ...noClients,
        departed: () =>
          new Promise<void>((resolve) => void clock.setTimer(500, resolve)).then(
            () => void events.push('departed'),
          ),
        stop: () => void events.push('stop'),
      });
      await clock.settle(closed);
      expect(events).to.deep.equal(expected);
    }
  });

  it('does not transfer its leaderships after a fatal failure', async () => {
    const machine = new Machine();
    const node = await machine.start();
    machine.failure.raise(new TidemarkError('KAFKA_STORAGE_ERROR'), 'a disk failed');
    await machine.stop(node);
    expect(machine.events).to.deep.equal(['stop while active', 'drained']);
  });

  it('does not start if another broker of its host has data but would not run', async () => {
    const machine = new Machine();
    await machine.clock.settle(machine.disk.makeDirectory('node.2001'));
    for (const file of ['', 'host.brokers=2', 'host.brokers=3\nhost.node.id.step=100']) {
      const error = await machine.start(file).catch((cause: unknown) => cause);
      expect((error as Error).message).to.contain('/data/node.2001 has the data of node 2001');
    }
    expect((await machine.start('host.brokers=3')).self).to.equal(1);
  });

  it('joins a cluster without journals if only the marker of a journal is left in its directory', async () => {
    const machine = new Machine();
    await machine.clock.settle(machine.disk.open('active-journal', 'create'));
    const node = await machine.start('', formatLevels.journal - 1);
    expect(node.metadata.image.isActive(node.self)).to.equal(true);
  });

  it('rejects the directory of another node and leaves it usable', async () => {
    const machine = new Machine();
    await machine.stop(await machine.start());
    const rejected = await machine.start('node.id=2').catch((cause: unknown) => cause);
    expect(rejected).to.be.instanceOf(StartupError);
    expect((rejected as Error).message).to.contain('node.id is 2, but the directory /data belongs to node 1');
    expect((await machine.start()).self).to.equal(1);
  });
});

describe('a node with a damaged file', () => {
  for (const damage of fileDamages) {
    it(`starts with its identity and metadata, or says why it cannot, if the file is ${damage}`, async () => {
      const stopped = async (): Promise<{ machine: Machine; directoryId: string }> => {
        const machine = new Machine();
        const node = await machine.start();
        await machine.stop(node);
        return { machine, directoryId: node.metadata.self.directoryId };
      };
      const paths = [...(await stopped()).machine.disk.contents().keys()].filter(
        (path) => !path.endsWith('/'),
      );
      expect(paths).to.include.members(['meta.properties', 'quorum-state-copy', '.clean-shutdown']);
      for (const path of paths) {
        const { machine, directoryId } = await stopped();
        machine.disk.damage(path, damage);
        // A rejected start must not change the outcome of the next one.
        const first = await machine.start().catch((cause: unknown) => cause);
        const started =
          first instanceof Error ? await machine.start().catch((cause: unknown) => cause) : first;
        if (path.endsWith('.log') || (path === 'meta.properties' && first instanceof Error)) {
          expect(started, path).to.be.instanceOf(StartupError);
          expect(String(started))
            .to.match(/metadata log|meta\.properties/)
            .and.to.contain('restore');
        } else expect(first, path).to.have.nested.property('metadata.self.directoryId', directoryId);
      }
    });
  }
});
