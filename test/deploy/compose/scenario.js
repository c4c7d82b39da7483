// `make suite NAME=compose`: follows the README, then starts the compose files again and simulates failures.
// A client writes from outside all the time. At the end every acknowledged record must exist exactly once,
// after kills, pauses, a disconnected network, restarts, and `down` and `up`. The project's containers,
// networks, volumes and image are always removed, also after SIGINT.
import { defineScenario, option, Skipped } from '@tidemark/harness';
import { followReadme } from '../../integration/docs/walk-through.ts';
import { hasCurl, runFirstCommands } from '../../integration/http/curl-commands.ts';
import { missingEngine, Project } from './engine.js';
import { Load, readAll, requireKept } from './load.js';
import { pause, run, say, step, until } from './steps.js';

const TOPIC = 'orders';
const PARTITIONS = 6;
const PER_SECOND = 500;
/** Longer than broker.session.timeout.ms (9 s), so that the cluster fences the node. */
const AWAY_MS = 12_000;
const NODES = ['node1', 'node2', 'node3'];

const lines = (count, what) => Array.from({ length: count }, (_, at) => `${what}-${at}\t${at}\n`).join('');
const sorted = (text) => text.split('\n').sort().join('\n').trim();

function requireSame(what, sent, read) {
  if (sorted(sent) !== sorted(read))
    throw new Error(`${what}: the records read differ from the records sent`);
}

function requireAdvertised(advertised, expected) {
  if (advertised.trim() !== [...expected].sort().join(','))
    throw new Error(`Kafka clients should connect to ${expected.join(',')}, but got ${advertised.trim()}`);
}

/**
 * Writes and reads through each of the published Kafka ports. The cluster must advertise exactly these
 * addresses to clients on the host.
 */
async function kafkaFromHost(project, topic, signal) {
  await Promise.all(
    project.kafkaBrokers.map(async (broker, at) => {
      const args = [broker, topic, '100', `host-${at + 1}`];
      const { stdout } = await project.kafkaOutside(args, { signal });
      requireAdvertised(stdout, project.kafkaBrokers);
    }),
  );
  return `through ports ${project.kafkaBrokers.map((broker) => broker.split(':')[1]).join(', ')}`;
}

/** Writes and reads in a container. The cluster must advertise the names of the containers. */
async function kafkaFromContainer(project, topic, services, signal) {
  const brokers = services.map((service) => `${service}:9092`);
  const { stdout } = await project.kafkaInside([brokers[0], topic, '100', 'container'], { signal });
  requireAdvertised(stdout, brokers);
  return `through ${brokers[0]}`;
}

/** Each broker must log the URL at which the host reaches its console. */
async function consoleFromHost(project, signal) {
  const { stdout: log } = await project.compose(['logs'], { signal });
  const expected = { '': 'main.js', 'licenses.txt': 'preact', 'api/clients': '"unreachable":[]' };
  for (const url of project.consoleUrls) {
    if (!log.includes(url)) throw new Error(`no node has logged ${url}`);
    for (const [path, part] of Object.entries(expected)) {
      const text = await (await fetch(url + path, { signal })).text();
      if (!text.includes(part)) throw new Error(`${url}${path} lacks ${part}: ${text}`);
    }
  }
  return project.consoleUrls.join(', ');
}

/** Waits until all nodes are healthy and all replicas are in sync. */
async function allWell(project, signal, services = NODES) {
  for (const service of services) {
    await until(`${service} is healthy`, signal, async () => {
      return (await project.inspect(service, '{{.State.Health.Status}}', { signal })) === 'healthy';
    });
  }
  // Run it in a container: with separate controllers, only clients in the network can reach them.
  await until('`tidemark cluster health` finds nothing', signal, async () => {
    const { code } = await project.inside(services.at(-1), ['cluster', 'health'], { signal });
    return code === 0;
  });
}

/** Simulates a crash: kills the container's process from outside, so that `restart:` must restart it. */
async function crash(project, service, signal) {
  const pid = Number(await project.inspect(service, '{{.State.Pid}}', { signal }));
  try {
    process.kill(pid, 'SIGKILL');
    return `process ${pid} killed, restarted by the restart policy`;
  } catch (error) {
    if (error.code !== 'ESRCH' && error.code !== 'EPERM') throw error;
    // Docker runs on another machine or as another user. Its own kill counts as a manual stop, which does not
    // trigger a restart.
    await project.compose(['kill', service], { signal });
    await project.compose(['start', service], { signal });
    return 'killed and restarted by Docker';
  }
}

const pauseOf = (load) => `longest pause of the writer ${(load.takePauseMs() / 1_000).toFixed(1)} s`;

async function readme(project, stop) {
  await step('the commands of the README', 1_200_000, stop, async (signal) => {
    const commands = await followReadme({
      address: project.brokers[0],
      environment: project.environment,
      signal,
    });
    await project.compose(['down', '-v'], { signal });
    return `${commands} commands`;
  });
}

async function buildImage(project, stop) {
  await step('build the image', 900_000, stop, async (signal) => {
    const show = process.env['VERBOSE'] !== undefined;
    await project.compose(['build', '--build-arg', 'REVISION=test'], { signal, show });
  });
}

async function httpApi(project, stop) {
  await step('the HTTP API with curl', 300_000, stop, async (signal) => {
    await project.compose(['up', '-d', '--wait'], { signal });
    for (const [at, broker] of project.brokers.entries())
      await runFirstCommands({ url: `http://${broker}`, broker, suffix: at === 0 ? '' : `-${at}` });
    await project.compose(['down', '-v', '--timeout', '5'], { signal });
    return `through ${project.brokers.join(', ')}`;
  });
}

async function threeNodes(project, stop) {
  await step('up: three nodes, wait until healthy', 240_000, stop, async (signal) => {
    await project.compose(['up', '-d', '--wait'], { signal });
  });
  await step('the container: user, root file system, labels, version', 60_000, stop, async (signal) => {
    const { stdout: user } = await project.compose(['exec', '-T', 'node1', 'id', '-u'], { signal });
    if (user.trim() !== '1000') throw new Error(`it runs as ${user}`);
    const write = await project.compose(['exec', '-T', 'node1', 'sh', '-c', 'echo > /app/x'], {
      signal,
      codes: [0, 1, 2],
    });
    if (write.code === 0) throw new Error('the root file system is writable');
    const label = await project.inspect(
      'node1',
      '{{index .Config.Labels "org.opencontainers.image.title"}}',
      {
        signal,
      },
    );
    if (label !== 'Tidemark') throw new Error(`its title is "${label}"`);
    const { stdout: version } = await project.inside('node1', ['--version'], { signal });
    return `uid 1000, read-only, tidemark ${version.trim()}`;
  });
  await step('the console', 60_000, stop, (signal) => consoleFromHost(project, signal));
  await step('create a topic from the host', 30_000, stop, async (signal) => {
    await project.outside(['topic', 'create', TOPIC, '-p', `${PARTITIONS}`, '-r', '3'], { signal });
    await project.outside(['topic', 'create', 'letters', '-p', '3', '-r', '3'], { signal });
  });
  const fromOutside = lines(1_000, 'outside');
  const fromInside = lines(1_000, 'inside');
  const format = ['-f', '%k\t%v\n'];
  const readLetters = ['consume', 'letters', '--from', 'start', '-e', ...format];
  await step('produce on the host, consume in a container', 60_000, stop, async (signal) => {
    await project.outside(['produce', 'letters', ...format], { signal, input: fromOutside });
    const { stdout } = await project.inside('node2', readLetters, { signal });
    requireSame('inside', fromOutside, stdout);
    return '1,000 records';
  });
  await step('produce in a container, consume on the host', 60_000, stop, async (signal) => {
    await project.inside('node3', ['produce', 'letters', ...format], { signal, input: fromInside });
    const { stdout } = await project.outside(readLetters, { signal });
    requireSame('outside', fromOutside + fromInside, stdout);
    return '2,000 records';
  });
  await step('Kafka clients on the host', 60_000, stop, async (signal) => {
    await project.outside(['topic', 'create', 'kafka', '-p', '6', '-r', '3'], { signal });
    return kafkaFromHost(project, 'kafka', signal);
  });
  await step('a Kafka client in a container', 60_000, stop, (signal) => {
    return kafkaFromContainer(project, 'kafka', NODES, signal);
  });

  const load = new Load(project.brokers, TOPIC, PER_SECOND);
  try {
    await step('start a client that writes continuously', 30_000, stop, async (signal) => {
      await until('100 acknowledged', signal, () => load.acknowledged.size >= 100);
      load.takePauseMs();
      return `${PER_SECOND} records per second`;
    });
    await step('crash node1 (SIGKILL)', 180_000, stop, async (signal) => {
      const how = await crash(project, 'node1', signal);
      await pause(3_000, signal);
      await allWell(project, signal);
      const restarts = await project.inspect('node1', '{{.RestartCount}}', { signal });
      return `${how}; restarts ${restarts}; all replicas in sync; ${pauseOf(load)}`;
    });
    await step(`pause node2 for ${AWAY_MS / 1_000} s`, 180_000, stop, async (signal) => {
      await project.compose(['pause', 'node2'], { signal });
      await pause(AWAY_MS, signal);
      await project.compose(['unpause', 'node2'], { signal });
      await allWell(project, signal);
      return `all replicas in sync; ${pauseOf(load)}`;
    });
    await step(
      `disconnect node3 from the network for ${AWAY_MS / 1_000} s`,
      240_000,
      stop,
      async (signal) => {
        const id = await project.container('node3', { signal });
        await run(['docker', 'network', 'disconnect', project.network, id], { signal });
        await pause(AWAY_MS, signal);
        await run(['docker', 'network', 'connect', '--alias', 'node3', project.network, id], { signal });
        await allWell(project, signal);
        return `all replicas in sync; ${pauseOf(load)}`;
      },
    );
    for (const service of NODES) {
      await step(`restart ${service} (SIGTERM)`, 180_000, stop, async (signal) => {
        await project.compose(['stop', service], { signal });
        const code = await project.inspect(service, '{{.State.ExitCode}}', { signal });
        if (code !== '0') throw new Error(`it exited with ${code} instead of 0`);
        await project.compose(['start', service], { signal });
        await allWell(project, signal);
        return `exit code 0; all replicas in sync; ${pauseOf(load)}`;
      });
    }
    await step('change a setting with rolling-update.sh', 300_000, stop, async (signal) => {
      const containers = () => Promise.all(NODES.map((service) => project.container(service, { signal })));
      const before = await containers();
      await project.update({ TIDEMARK_MEMORY: '1100m' }, { signal });
      const after = await containers();
      const kept = NODES.filter((_, at) => before[at] === after[at]);
      if (kept.length > 0) throw new Error(`not updated: ${kept.join(', ')}`);
      await allWell(project, signal);
      return `three new containers; ${pauseOf(load)}`;
    });
  } finally {
    await load.stop();
  }
  await step('check that every acknowledged record exists once', 120_000, stop, async () => {
    if (load.errors.length > 0)
      throw new Error(`the client got ${load.errors.length} errors, first: ${load.errors[0]}`);
    requireKept(load.acknowledged, await readAll(project.brokers, TOPIC, PARTITIONS));
    return `${load.acknowledged.size} of ${load.sent} sent, no client errors`;
  });
  await step('down without removing the volumes', 180_000, stop, async (signal) => {
    await project.compose(['down'], { signal });
  });
  await step('up again, check that the data still exists', 240_000, stop, async (signal) => {
    await project.compose(['up', '-d', '--wait'], { signal });
    await allWell(project, signal);
    requireKept(load.acknowledged, await readAll(project.brokers, TOPIC, PARTITIONS));
    const { stdout } = await project.outside(readLetters, { signal });
    requireSame('after down and up', fromOutside + fromInside, stdout);
    return `${load.acknowledged.size + 2_000} records`;
  });
}

async function rolesApart(project, stop) {
  const services = ['controller1', 'controller2', 'controller3', 'broker4', 'broker5', 'broker6'];
  await step('up: three controllers and three brokers', 240_000, stop, async (signal) => {
    await project.compose(['up', '-d', '--wait', '--no-build'], { signal });
  });
  await step('the console', 60_000, stop, (signal) => consoleFromHost(project, signal));
  await step('Kafka clients on the host and in a container', 60_000, stop, async (signal) => {
    await project.outside(['topic', 'create', 'kafka', '-p', '6', '-r', '3'], { signal });
    const outside = await kafkaFromHost(project, 'kafka', signal);
    return `${outside}, ${await kafkaFromContainer(project, 'kafka', services.slice(3), signal)}`;
  });
  await step('kill a controller, change metadata and write records', 120_000, stop, async (signal) => {
    await project.outside(['topic', 'create', TOPIC, '-p', '3', '-r', '3'], { signal });
    const { stdout } = await project.outside(['quorum', 'status', '-o', 'json'], { signal });
    const leader = /"leaderId":\s*(\d)/.exec(stdout)?.[1];
    const victim = `controller${leader ?? 1}`;
    await crash(project, victim, signal);
    await project.outside(['topic', 'create', 'after', '-p', '3', '-r', '3'], { signal });
    const sent = lines(1_000, 'apart');
    await project.outside(['produce', 'after', '-f', '%k\t%v\n'], { signal, input: sent });
    const read = await project.inside(
      'broker5',
      ['consume', 'after', '--from', 'start', '-e', '-f', '%k\t%v\n'],
      { signal },
    );
    requireSame('without one controller', sent, read.stdout);
    await allWell(project, signal, services);
    return `${victim} ${leader === undefined ? '' : '(the leader) '}was killed and restarted; 1,000 records`;
  });
}

export const scenario = defineScenario({
  summary: 'The image and the compose files, with failures (needs Docker, curl and grpcurl)',
  options: { readme: option.flag('only follow the README'), http: option.flag('only use the HTTP API') },
  run: testCompose,
});

async function testCompose(values, { signal: stop, defer }) {
  const image = `tidemark:test-${process.pid}`;
  const project = await Project.make({
    file: 'docker-compose.yml',
    name: `tidemark-test-${process.pid}`,
    image,
  });
  const apart = await Project.make({
    file: 'docker-compose.separate.yml',
    name: `tidemark-apart-${process.pid}`,
    image,
  });

  const missing = await missingEngine(stop);
  if (missing !== undefined) throw new Skipped(`Docker with compose is not available. ${missing}`);
  await run(['grpcurl', '-version']).catch(() => {
    throw new Skipped('grpcurl is not installed: https://github.com/fullstorydev/grpcurl#installation');
  });
  if (!hasCurl()) throw new Skipped('curl 7.82 or newer is not installed');

  defer(() => run(['docker', 'image', 'rm', '-f', image], { codes: [0, 1] }));
  for (const each of [project, apart]) defer(() => each.remove());
  defer(() => say('removing containers, networks, volumes and the image'));
  try {
    if (!values.http) await readme(project, stop);
    if (values.readme) return { passed: true };
    await buildImage(project, stop);
    await httpApi(project, stop);
    if (values.http) return { passed: true };
    await threeNodes(project, stop);
    await project.compose(['down', '-v', '--timeout', '5'], { signal: stop });
    await rolesApart(apart, stop);
  } catch (error) {
    for (const each of stop.aborted ? [] : [project, apart]) await each.printState();
    throw error;
  }
  return { passed: true };
}
