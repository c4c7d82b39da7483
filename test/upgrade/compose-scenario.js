// `make suite NAME=compose-upgrade`: starts the compose file of an earlier release, and then runs the
// commands of docs/operations/upgrading.md under load: upgrade, go back, upgrade again and raise
// `metadata.version`. No call may fail, and no acknowledged record, offset or job may be lost
// or repeated.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Admin } from '@tidemark/client/admin';
import { METADATA_VERSION_LEVEL } from '@tidemark/core';
import { defineScenario, Skipped } from '@tidemark/harness';
import { missingEngine, Project } from '../deploy/compose/engine.js';
import { Load, readAll, requireKept } from '../deploy/compose/load.js';
import { pause, REPOSITORY, run, step, until } from '../deploy/compose/steps.js';
import { ApplicationLoad } from './application-load.js';
import { FeatureLoad } from './feature-load.js';
import { guideCommands } from './guide.ts';
import { requireNoErrors } from './loops.js';
import { clientOf, fromOption, levelOf, previousBuild } from './previous-build.js';

const NODES = ['node1', 'node2', 'node3'];
const TOPIC = 'orders';
/** A node uses its journal only while many partitions are written. */
const PARTITIONS = 30;
const RATE = 100;
/** The time under load after each stage. */
const STAY_MS = 10_000;
const STEP_MS = 1_200_000;

export const scenario = defineScenario({
  summary: 'Upgrade a compose cluster under load and roll it back, with the commands of the guide',
  options: { from: fromOption },
  run: testComposeUpgrade,
});

async function testComposeUpgrade({ from }, { folder, signal: stop, defer }) {
  const missing = await missingEngine(stop);
  if (missing !== undefined) throw new Skipped(`Docker with compose is not available. ${missing}`);
  const name = `tidemark-upgrade-${process.pid}`;
  const project = await Project.make({ file: 'docker-compose.yml', name, image: `${name}:local` });
  defer(() => run(['docker', 'image', 'rm', '-f', `${name}:local`, `${name}:previous`], { codes: [0, 1] }));
  defer(() => project.remove());
  try {
    await upgradeAndRollBack(project, { name, from, folder, stop });
  } catch (error) {
    if (!stop.aborted) await project.printState();
    throw error;
  }
  return { passed: true };
}

async function upgradeAndRollBack(project, { name, from, folder, stop }) {
  const check = (title, body) => step(title, STEP_MS, stop, body);
  const { brokers, environment } = project;
  const definitions = join(folder, 'before.yaml');
  const guide = guideCommands({ repository: name, definitions });
  const follow = (commands, signal) =>
    run(['bash', '-euc', `${guide.shell}\n${commands}`], { signal, environment, cwd: REPOSITORY });
  const images = (signal) =>
    Promise.all(NODES.map((node) => project.inspect(node, '{{.Image}}', { signal })));

  let previous;
  await check(`build ${from}`, async (signal) => void (previous = await previousBuild(from, folder, signal)));
  await check(`start the compose file of ${from}`, async (signal) => {
    const up = ['docker', 'compose', '-f', 'deploy/docker-compose.yml', 'up', '-d', '--build', '--wait'];
    await run(up, { signal, environment, cwd: previous });
  });
  const [previousImage] = await images(stop);
  const admin = new Admin({ brokers });
  const initialLevel = await levelOf(admin);
  const library = await clientOf(previous);
  await admin.topics.create({ name: TOPIC, partitions: PARTITIONS });
  const load = new Load(brokers, TOPIC, RATE);
  const features = new FeatureLoad(library, brokers);
  const application = new ApplicationLoad(library, brokers);

  /** Runs commands of the guide, after which all nodes must have the given version and level. */
  const stage = (title, commands, { isPrevious, level }) =>
    check(title, async (signal) => {
      load.takePauseMs();
      await follow(commands, signal);
      const wrong = (await images(signal)).findIndex((image) => (image === previousImage) !== isPrevious);
      if (wrong >= 0) throw new Error(`${NODES[wrong]} has the wrong image`);
      const found = await levelOf(admin);
      if (found !== level) throw new Error(`metadata.version is ${found} instead of ${level}`);
      await application.replaceWorkers();
      await pause(STAY_MS, signal);
      await until('the health is ok', signal, () => follow('tidemark cluster health', signal));
      requireNoErrors(load, features, application);
      return `longest pause of the writer ${Math.round(load.takePauseMs())} ms`;
    });

  await check('start the load', async (signal) => {
    await features.start(admin);
    await application.start(admin);
    await pause(STAY_MS, signal);
  });
  await check('prepare', async (signal) => {
    await until('the commands succeed', signal, () => follow(guide.prepare, signal));
    if (!readFileSync(definitions, 'utf8').includes(TOPIC)) throw new Error(`${definitions} lacks ${TOPIC}`);
  });
  await stage('upgrade', guide.install, { isPrevious: false, level: initialLevel });
  await check('write over HTTP through each node', async (signal) => {
    for (const broker of brokers) {
      const body = `through ${broker}`;
      const response = await fetch(`http://${broker}/v1/topics/${TOPIC}/records`, {
        method: 'POST',
        body,
        signal,
      });
      if (!response.ok) throw new Error(`${broker} has responded with ${await response.text()}`);
      const { partition, offset } = await response.json();
      load.acknowledged.set(body, `${partition}:${offset}`);
    }
  });
  await stage('go back', guide.goBack, { isPrevious: true, level: initialLevel });
  await stage('upgrade again', guide.install, { isPrevious: false, level: initialLevel });
  await stage(`raise metadata.version from ${initialLevel} to ${METADATA_VERSION_LEVEL}`, guide.raise, {
    isPrevious: false,
    level: METADATA_VERSION_LEVEL,
  });

  await check('check the records, offsets and jobs', async (signal) => {
    await load.stop();
    const others = await Promise.all([features.finish(signal), application.finish(signal)]);
    requireNoErrors(load, features, application);
    requireKept(load.acknowledged, await readAll(brokers, TOPIC, PARTITIONS));
    return `${load.acknowledged.size} plain records, ${others.join(', ')}; slowest acknowledgement ${Math.round(load.slowestMs)} ms`;
  });
  await admin.close();
}
