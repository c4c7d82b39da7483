// `make suite NAME=upgrade`: upgrades a loaded cluster of three nodes from an earlier release to this
// checkout, rolls it back, upgrades it again and raises `metadata.version`. Clients of both versions run
// throughout. They must get no errors, and every acknowledged record. The journal may exist only at a level
// that the versions without a journal refuse.
import { performance } from 'node:perf_hooks';
import { Admin } from '@tidemark/client/admin';
import { formatLevels } from '@tidemark/controller';
import { METADATA_VERSION_LEVEL } from '@tidemark/core';
import { defineScenario } from '@tidemark/harness';
import { cliOf, LocalCluster } from '@tidemark/launcher';
import { Load, readAll, requireKept } from '../deploy/compose/load.js';
import { pause, REPOSITORY, run, step, until } from '../deploy/compose/steps.js';
import { FeatureLoad } from './feature-load.js';
import { dumpSegments, hasJournal, requireNoJournalFolder, requireReplay } from './journal-checks.js';
import { requireNoErrors } from './loops.js';
import { clientOf, fromOption, levelOf, previousBuild } from './previous-build.js';

const TOPIC = 'orders';
/** A node uses its journal only while many partitions are written. */
const PARTITIONS = 30;
const RATE = 300;
/** Time in each combination of versions. Long enough for checkpoints, compaction and scheduled records. */
const STAY_MS = 4_000;
const STEP_MS = 120_000;

export const scenario = defineScenario({
  summary: 'Upgrade a cluster under load, roll it back and upgrade it again',
  options: { from: fromOption },
  run: testUpgrade,
});

async function testUpgrade({ from }, context) {
  const check = (name, body, limitMs = STEP_MS) => step(name, limitMs, context.signal, body);

  const settings = {
    'log.cleaner.backoff.ms': '500',
    'offsets.topic.num.partitions': '3',
    'transaction.state.log.num.partitions': '3',
    'share.coordinator.state.topic.num.partitions': '3',
    'logging.level': 'info',
  };
  const current = { name: 'this version', checkout: REPOSITORY };
  const previous = { name: 'the previous version', checkout: '' };
  let admin;

  const level = () => levelOf(admin);

  async function untilJournalsAreUsed(signal) {
    for (const node of nodes) await until(`node ${node.id} uses its journal`, signal, () => hasJournal(node));
  }

  async function restart(node, version, stopSignal = 'SIGTERM') {
    await check(`${stopSignal} to node ${node.id}, then start ${version.name}`, async (signal) => {
      const usesJournal = (await level()) >= formatLevels.journal;
      const begunMs = performance.now();
      const code = await (stopSignal === 'SIGTERM' ? node.stop() : node.kill());
      const stoppedMs = performance.now();
      if (stopSignal === 'SIGTERM' && code !== 0) throw new Error(`it exited with ${code}:\n${node.stderr}`);
      node.takeLog();
      await node.start([cliOf(version.checkout)]);
      const startedMs = performance.now();
      await until('all replicas are in sync', signal, async () => {
        const cluster = await admin.cluster.describe();
        return (
          cluster.underReplicatedPartitionCount === 0 &&
          cluster.nodes.every(({ id, fenced }) => !fenced || id === newcomer.id)
        );
      });
      await pause(STAY_MS, signal);
      const ended = nodes.find(({ isRunning }) => !isRunning);
      if (ended !== undefined) throw new Error(`node ${ended.id} has exited:\n${ended.stderr}`);
      if (usesJournal && stopSignal === 'SIGKILL') requireReplay(node);
      if (usesJournal) await untilJournalsAreUsed(signal);
      else nodes.forEach(requireNoJournalFolder);
      return `stopped in ${Math.round(stoppedMs - begunMs)} ms, started in ${Math.round(startedMs - stoppedMs)} ms`;
    });
  }

  const raise = (signal) =>
    run([process.execPath, cliOf(REPOSITORY), 'cluster', 'upgrade', '-y', '--brokers', nodes[0].address], {
      signal,
    });

  /** The verdict stays in the metadata, so the previous version has to read it after the rollback. */
  async function joinWithMistake(version) {
    await check(`a broker of ${version.name} with a short retention is unfit`, async (signal) => {
      await newcomer.start([cliOf(version.checkout)]);
      await until('the broker is unfit', signal, async () => {
        const { fenced, impairments } = (await admin.cluster.describe()).nodes.at(-1);
        return !fenced && impairments.includes('settings');
      });
      const name = `created-next-to-${version === current ? 'this' : 'previous'}`;
      await admin.topics.create({ name, partitions: PARTITIONS });
      const { partitions } = await admin.topics.describe(name);
      if (partitions.some(({ replicas }) => replicas.includes(newcomer.id)))
        throw new Error('it got a replica');
      await newcomer.stop();
    });
  }

  async function upgradeAndRollBack() {
    const initialLevel = await level();
    const isRaised = initialLevel < METADATA_VERSION_LEVEL;
    const [first, second, third] = nodes;
    for (const node of nodes) await restart(node, current);
    if (isRaised) for (const version of [previous, current]) await joinWithMistake(version);
    // After a crash, the previous version has to recover the files of this one.
    await restart(third, previous, 'SIGKILL');
    if (isRaised) {
      await check('the level cannot be raised while a node runs the previous version', async (signal) => {
        requireMatch(await failureOf(raise(signal)), new RegExp(`node 3 supports up to ${initialLevel}`));
      });
    }
    for (const node of [second, first]) await restart(node, previous);
    await restart(second, current, 'SIGKILL');
    for (const node of [third, first]) await restart(node, current);
    if (!isRaised) return;
    await check('unregister the unfit broker', () => admin.cluster.unregisterBroker(newcomer.id));
    await check(
      `raise metadata.version from ${initialLevel} to ${METADATA_VERSION_LEVEL}`,
      async (signal) => {
        if ((await level()) !== initialLevel) throw new Error('the level has changed by itself');
        await raise(signal);
        if ((await level()) !== METADATA_VERSION_LEVEL) throw new Error('the level has not changed');
        await pause(STAY_MS, signal);
      },
    );
    await check('the nodes use their journals without a restart', untilJournalsAreUsed);
    await check('the previous version refuses the data of a killed node and gives the reason', async () => {
      await second.kill();
      requireMatch(await failureOf(second.start([cliOf(previous.checkout)])), /newer version/);
    });
    await restart(second, current, 'SIGKILL');
    await restart(first, current, 'SIGKILL');
  }

  await check(
    `build ${from}`,
    async (signal) => void (previous.checkout = await previousBuild(from, context.folder, signal)),
    900_000,
  );
  const mistaken = { id: 4, roles: 'broker', settings: { 'log.retention.ms': '1000' } };
  const local = await LocalCluster.create({
    command: [cliOf(previous.checkout)],
    nodes: [{ id: 1 }, { id: 2 }, { id: 3 }, mistaken],
    settings,
  });
  const nodes = local.nodes.slice(0, 3);
  const newcomer = local.node(mistaken.id);
  await check(`start three nodes of ${previous.name}`, async () => {
    await Promise.all(nodes.map((node) => node.start()));
  });
  const brokers = nodes.map(({ address }) => address);
  admin = new Admin({ brokers });
  await admin.topics.createMany([{ name: TOPIC, partitions: PARTITIONS }]);
  const load = new Load(brokers, TOPIC, RATE);
  const features = new FeatureLoad(await clientOf(previous.checkout), brokers);
  await check('start the load', async (signal) => {
    await features.start(admin);
    await pause(STAY_MS, signal);
  });
  await upgradeAndRollBack();
  await check('check the records', async (signal) => {
    await load.stop();
    requireNoErrors(load, features);
    requireKept(load.acknowledged, await readAll(brokers, TOPIC, PARTITIONS));
    const others = await features.finish(signal);
    return `${load.acknowledged.size} plain records, ${others}; slowest acknowledgement ${Math.round(load.slowestMs)} ms`;
  });
  await check(
    'dump the segments after a clean shutdown',
    async () => {
      await nodes[0].stop();
      return dumpSegments(nodes[0], TOPIC, load.acknowledged.size);
    },
    900_000,
  );
  return { passed: true };
}

function requireMatch(text, pattern) {
  if (!pattern.test(text)) throw new Error(`expected ${pattern} in: ${text}`);
}

/** Returns the message of the error with which `work` must fail. */
const failureOf = (work) =>
  work.then(
    () => Promise.reject(new Error('it succeeded')),
    (error) => error.message,
  );
