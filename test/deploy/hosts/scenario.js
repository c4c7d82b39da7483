// `make suite NAME=hosts`: runs the commands of docs/operations/production.md while an application writes and
// processes records. Every record must be stored once and processed, and no anonymous call may ever be
// served.
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { randomUUID, X509Certificate } from 'node:crypto';
import { Kafka, logLevel } from 'kafkajs';
import { defineScenario, option, S3Server, Skipped } from '@tidemark/harness';
import { missingEngine } from '../compose/engine.js';
import { pause, REPOSITORY, run, say, step, until } from '../compose/steps.js';
import { AnonymousProbes, KAFKA_API_VERSIONS, listenerNames, probe } from './anonymous-probes.js';
import { Application } from './application.js';
import { addBucketLater, restoreOnNewHosts } from './backups.js';
import { Hosts } from './hosts.js';

const STEP_MS = 240_000;
/** Longer than broker.session.timeout.ms (9 s), so that the old host has time to do harm. */
const RETURN_MS = 10_000;

export const scenario = defineScenario({
  summary:
    'A secure cluster from `cluster init`, through updates, lost hosts and a restore (needs Docker, curl and minio on Linux)',
  options: {
    image: option.text('name', 'use this image instead of building one'),
    backups: option.flag('test only the backups and the restore'),
  },
  run: testHosts,
});

async function testHosts({ image, backups }, { signal: stop, defer }) {
  const missing = process.platform === 'linux' ? await missingEngine(stop) : 'This is not Linux.';
  if (missing !== undefined) throw new Skipped(`Docker with compose on Linux is not available. ${missing}`);
  if (!S3Server.isInstalled) throw new Skipped('minio is not installed (conda-forge: minio-server)');
  const hosts = new Hosts();
  defer(() => hosts.remove());
  await step('prepare the image and the hosts', 900_000, stop, async (signal) => {
    const { local, next } = hosts.images;
    const args =
      image === undefined ? ['build', '-f', 'deploy/Dockerfile', '-t', local, '.'] : ['tag', image, local];
    await run(['docker', ...args], { signal, cwd: REPOSITORY });
    await run(['docker', 'tag', local, next], { signal });
    await hosts.create();
  });
  // Only the steps of ACTIONS use host4 and host5.
  const probes = new AnonymousProbes(backups ? hosts.addresses.toSpliced(3, 2) : hosts.addresses);
  defer(() => probes.stop());
  try {
    const runStep = (name, body) => step(name, STEP_MS, stop, body);
    await addBucketLater(hosts, runStep);
    let printed;
    await runStep('start the cluster with five commands', async (signal) => {
      printed = await hosts.follow('Start the cluster', { signal, hasKeys: true });
      await hosts.shell(`cp -a . ${hosts.savedFolder}`, { signal });
      assert.match(await hosts.follow('Try it', { signal }), /tea[^]*Created backup/);
    });
    const application = new Application(printed, hosts.folder);
    defer(() => application.close());
    for (const [name, action] of backups ? [] : Object.entries(ACTIONS)) {
      await runStep(name, async (signal) => {
        await action(hosts, signal, application);
        assert.deepEqual([...probes.served], []);
        return application.awaitProgress(signal);
      });
    }
    await runStep('audit the records', async (signal) => {
      await application.awaitProgress(signal);
      return application.audit(signal);
    });
    await restoreOnNewHosts(hosts, runStep, application);
  } catch (error) {
    for (const address of stop.aborted ? [] : hosts.installed) {
      // The probes cause most lines of the log.
      const lines = await hosts.compose(
        address,
        'logs | grep -vE "rejected|disconnected|fingerprint" | tail -n 15',
      );
      say(`${address}:\n${lines}`);
    }
    throw error;
  }
  await probes.stop();
  assert.deepEqual([...probes.served], []);
  for (const [target, count] of probes.reached) assert.ok(count > 0, `no probe has reached ${target}`);
  say(
    `${[...probes.reached.values()].reduce((a, b) => a + b)} anonymous calls reached a listener; none was served`,
  );
  return { passed: true };
}

const startTimes = (hosts, addresses) =>
  Promise.all(addresses.map(async (address) => (await hosts.inspect(address)).State.StartedAt));

const ACTIONS = {
  async 'check that the probes notice a call that is served'(hosts, _signal, { config }) {
    const [host] = hosts.addresses;
    const identity = (name) => ({ cert: hosts.read(`${name}.crt`), key: hosts.read(`${name}.key`) });
    const login = Buffer.from(`shop:${config['sasl.password']}`).toString('base64');
    const permitted = {
      CLIENT: { headers: { authorization: `Basic ${login}` } },
      CLIENT_ADMIN: identity('admin'),
      PEER: identity(`hosts/${host}/tls/node`),
      KAFKA: { request: KAFKA_API_VERSIONS },
      CONSOLE: { path: '/' },
    };
    for (const listener of listenerNames) {
      assert.ok(
        (await probe(host, listener, { ...permitted[listener], timeoutMs: STEP_MS })).served,
        listener,
      );
    }
    assert.equal((await probe(host, 'PEER', identity('admin'))).served, undefined);
  },

  async 'log in with a Kafka client and to the console'(hosts, signal, { config }) {
    const [host] = hosts.addresses;
    const admin = new Kafka({
      brokers: [`${host}:9092`],
      ssl: { ca: hosts.read('ca.pem') },
      sasl: { mechanism: 'scram-sha-256', username: 'shop', password: config['sasl.password'] },
      logLevel: logLevel.NOTHING,
    }).admin();
    await admin.connect();
    assert.equal((await admin.fetchTopicOffsets('orders').finally(() => admin.disconnect())).length, 3);

    const login = { method: 'password', user: 'superuser', password: randomUUID() };
    await hosts.shell('./tidemark user create superuser --password-file -', {
      signal,
      input: login.password,
    });
    const curl = `curl -fsS --noproxy '*' --cacert ca.pem -b cookies -c cookies https://${host}:9293/api`;
    const requests = `${curl}/session -H content-type:application/json -d @-; ${curl}/topics`;
    assert.match(await hosts.shell(requests, { signal, input: JSON.stringify(login) }), /"orders"/);
  },

  async 'renew the certificates without a restart'(hosts, signal) {
    const before = await startTimes(hosts, hosts.installed);
    const old = await probe(hosts.addresses[0], 'CLIENT');
    await hosts.follow('Renew the certificates', { signal });
    for (const host of hosts.installed) {
      const { fingerprint256 } = new X509Certificate(hosts.read(`hosts/${host}/tls/node.crt`));
      assert.notEqual(fingerprint256, old.fingerprint);
      for (const listener of listenerNames) {
        const isRenewed = async () => (await probe(host, listener)).fingerprint === fingerprint256;
        await until(`${listener} at ${host} has the new certificate`, signal, isRenewed);
      }
    }
    assert.deepEqual(await startTimes(hosts, hosts.installed), before);
  },

  async 'lose a host, which blocks an update'(hosts, signal, application) {
    // A frozen node closes no connections, like a host that has lost its power.
    await hosts.compose(hosts.addresses[2], 'pause node', { signal });
    say(`  ${await application.awaitProgress(signal)}`);
    await hosts.shell('WAIT_SECONDS=3 ./update-hosts.sh', { signal, codes: [3] });
  },

  async 'replace it without a restart of the others'(hosts, signal) {
    const survivors = hosts.addresses.slice(0, 2);
    const before = await startTimes(hosts, survivors);
    await hosts.follow('Replace a dead host', { signal });
    await hosts.awaitHealth(signal);
    assert.deepEqual(await startTimes(hosts, survivors), before);
  },

  async 'let the old host return'(hosts, signal) {
    await hosts.compose(hosts.addresses[2], 'unpause node', { signal });
    await pause(RETURN_MS, signal);
    await hosts.compose(hosts.addresses[2], 'restart --no-deps -t 0 node', { signal });
  },

  // The files of the first two hosts still name the old host, which tries to join while its successor
  // restarts.
  async 'update the image'(hosts, signal) {
    const [, , old, successor] = hosts.addresses;
    await hosts.follow('Update the image or the settings', { signal });
    for (const host of hosts.installed.filter((each) => each !== old)) {
      assert.equal((await hosts.inspect(host)).Config.Image, hosts.images.next);
    }
    const info = await hosts.shell('./tidemark cluster info', { signal });
    assert.ok(info.includes(`${successor}:`) && !info.includes(`${old}:`), info);
    await hosts.compose(old, 'down -v -t 0', { signal });
  },

  async 'add a fourth host'(hosts, signal) {
    await hosts.follow('Add a host', { signal });
    assert.equal((await hosts.inspect(hosts.addresses[4])).Config.Image, hosts.images.next);
    // The audit then reads from the two new hosts, whatever the rebalance has moved.
    await hosts.shell('./tidemark partition move orders:0 --to 4,3 -y', { signal });
    await hosts.awaitHealth(signal);
  },
};
