// Turns scenarios into tests.
import { rmSync } from 'node:fs';
import { deferred } from '@tidemark/async';
import { connect } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { temporaryFolder } from '../../../packages/server/broker/test/harness.ts';
import type { Library } from '../../clients/libraries.ts';
import { startProxiedBroker } from '../../clients/proxied-broker.ts';
import { until } from '../../eventually.ts';
import type { ServerOptions } from '../start-server.ts';
import { CHOSEN_LIBRARIES, forEachLibrary, useLibraries } from './each-library.ts';
import { MAX_MESSAGE_BYTES, type Scenario, type Subject } from './scenario.ts';
import { createScene, type Stage } from './scene.ts';

const SETTINGS = {
  'num.partitions': '1',
  'message.max.bytes': `${MAX_MESSAGE_BYTES}`,
  'group.share.record.lock.duration.ms': '15000',
  // Node has no member names, so the successor of a killed process waits until this session has expired.
  'group.consumer.session.timeout.ms': '8000',
  'group.consumer.heartbeat.interval.ms': '1000',
};

/** A scenario's own waits fail sooner and say more. This limit names the library whose call never returns. */
const HANGS_AFTER_MS = 180_000;

/** Call this in `describe`. Returns a function that gives its hooks and tests the stage. */
export function runScenarios(subjects: readonly Subject[], options: ServerOptions = {}): () => Stage {
  const connectLibrary = useLibraries();
  let stage: Stage | undefined;
  let count = 0;

  before(async () => {
    const folder = temporaryFolder();
    const broker = await startProxiedBroker(folder, { ...options, settings: SETTINGS });
    const [tidemark, admin] = [connect(broker.openAddress), new Admin({ brokers: [broker.openAddress] })];
    stage = { folder, broker, tidemark, admin, connect: connectLibrary };
  });
  after(async () => {
    if (stage === undefined) return;
    await Promise.all([stage.tidemark.close({ timeout: 0 }), stage.admin.close()]);
    await stage.broker.stop();
    rmSync(stage.folder, { recursive: true });
  });

  for (const { title, scenarios } of subjects)
    describe(`${title}:`, () => {
      for (const scenario of scenarios) it(scenario.promise, () => run(scenario, stage!, ++count));
    });
  return () => stage!;
}

function run({ except = {}, check }: Scenario, stage: Stage, number: number): Promise<void> {
  const libraries = CHOSEN_LIBRARIES.filter((library) => !(library in except));
  const topicOf = (library: Library): string => `${library}-${number}`;
  const [absent, allArrived] = [new Set(libraries), deferred()];
  let acted: Promise<void> | undefined;

  function arrive(library: Library): Promise<void> {
    absent.delete(library);
    if (absent.size === 0) allArrived.resolve();
    return allArrived.promise;
  }

  async function play(library: Library): Promise<void> {
    const { proxy, address } = await stage.broker.openProxy();
    await stage.admin.topics.create({ name: topicOf(library) });
    await check(
      createScene(stage, {
        library,
        topic: topicOf(library),
        allTopics: libraries.map(topicOf),
        together: (action) => arrive(library).then(() => (acted ??= action?.())),
        proxy,
        proxyAddress: address,
      }),
    );
  }

  return forEachLibrary(async (library) => {
    let hasEnded = false;
    const played = play(library).finally(() => {
      hasEnded = true;
      void arrive(library);
    });
    await Promise.all([played, until(() => hasEnded, HANGS_AFTER_MS)]);
  }, libraries);
}
