// A broker that was paused blames neither its clients nor other nodes. Nodes have their default timeouts.
import { expect } from 'chai';
import { decodeUtf8 } from '@tidemark/core';
import { recordService } from '@tidemark/grpc';
import type { SimHost } from '../../src/cluster/nodes/sim-host.ts';
import type { ClientFixture } from '../fixtures/client-fixture.ts';
import { callerScenario, type PlainCaller } from '../fixtures/plain-caller.ts';

const DEFAULTS = { hasDefaultTimeouts: true };

async function pauseHosts(fixture: ClientFixture, hosts: readonly SimHost[], forMs: number): Promise<void> {
  for (const host of hosts) host.pause();
  await fixture.pause(forMs);
  for (const host of hosts) host.resume();
}

/** Opens a reader and a consumer on the first broker. The consumer must be heard every second. */
async function openStreams(ann: PlainCaller) {
  expect(await ann.produce('in', 'before')).to.equal('OK');
  const reader = await ann.read({ topic: 'in', follow: true });
  const join = { group: 'step', topics: ['in'], liveness: { clientTimeoutMs: 1_000 } };
  const consumer = ann.open(recordService.ConsumeRecords, { join });
  const beat = (): void => {
    if (consumer.end === undefined) consumer.stream.write({ heartbeat: {} });
    ann.process.clock.setTimer(300, beat);
  };
  beat();
  const consumed = (): string[] =>
    consumer.responses
      .flatMap(({ records }) => records?.records ?? [])
      .map(({ value }) => decodeUtf8(value!));
  await ann.fixture.until(() => consumed().length === 1);
  return { ends: () => [reader.end === 'OK' ? 'OK' : reader.end?.error, consumer.end], consumed };
}

describe('a paused broker @extended', () => {
  for (const controller of [1, 2]) {
    callerScenario(
      `continues its streams after it was fenced, if node ${controller} was the controller`,
      async (ann, fixture) => {
        const { cluster } = fixture.admin;
        const { ends, consumed } = await openStreams(ann);
        if ((await cluster.describeQuorum()).leaderId !== controller)
          await cluster.transferLeadership(controller);
        const [paused, other] = fixture.hosts;
        const pausing = pauseHosts(fixture, [paused!], 4_000);
        await fixture.until(() => other!.node!.isFenced(paused!.id));
        await pausing;
        expect(await ann.produce('in', 'after')).to.equal('OK');
        await fixture.pause(3_000);
        expect(ends()).to.deep.equal([undefined, undefined]);
        expect(consumed()).to.deep.equal(['before', 'after']);
      },
      DEFAULTS,
    );
  }

  callerScenario(
    'changes nothing if all nodes were paused for longer than any session',
    async (ann, fixture) => {
      const { ends, consumed } = await openStreams(ann);
      await fixture.pause(1_000);
      const offsets = (): number[] => fixture.hosts.map(({ node }) => node!.image.offset);
      const before = offsets();
      await pauseHosts(fixture, fixture.hosts, 60_000);
      expect(await ann.produce('in', 'after')).to.equal('OK');
      await fixture.pause(3_000);
      expect(offsets(), 'no election, fencing or change of an ISR').to.deep.equal(before);
      expect(ends()).to.deep.equal([undefined, undefined]);
      expect(consumed(), 'no record is delivered again').to.deep.equal(['before', 'after']);
    },
    DEFAULTS,
  );

  callerScenario(
    'ends its streams if it is cut off when it continues',
    async (ann, fixture) => {
      const { cluster } = fixture.admin;
      const { ends } = await openStreams(ann);
      if ((await cluster.describeQuorum()).leaderId !== 2) await cluster.transferLeadership(2);
      await fixture.pause(500);
      fixture.isolateBroker(fixture.hosts[0]!);
      await pauseHosts(fixture, [fixture.hosts[0]!], 4_000);
      await fixture.pause(1_500);
      expect(ends()).to.deep.equal(['NETWORK_EXCEPTION', 'NETWORK_EXCEPTION']);
    },
    DEFAULTS,
  );
});
