// Three brokers and a separate controller, so that topics keep their metadata while two brokers are down.
// Broker 1 leads every topic at first.
import { rm } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Admin } from '@tidemark/client/admin';
import { cliOf, freePorts, LocalCluster } from '@tidemark/launcher';
import { BrokerProxy } from './broker-proxy.js';

export const LEADER = 1;
export const FOLLOWERS = [2, 3];
const BROKERS = [LEADER, ...FOLLOWERS];
const CONTROLLER = 100;
const LIMIT_MS = 120_000;

/** Resolves when `isDone` returns true. */
export async function until(what, isDone) {
  const endMs = performance.now() + LIMIT_MS;
  while (!(await isDone())) {
    if (performance.now() > endMs) throw new Error(`waited ${LIMIT_MS / 1_000} s in vain until ${what}`);
    await sleep(20);
  }
}

export class DemoCluster {
  /** The addresses for clients. */
  brokers;
  admin;
  #local;
  #proxies = new Map();
  #ports = new AbortController();

  /**
   * With `hasProxies`, the brokers reach each other through proxies, which `cutOff` needs. Call `dispose`
   * even if this fails.
   */
  async start({ settings = {}, hasProxies = false }) {
    const nodes = [{ id: CONTROLLER, roles: 'controller' }];
    for (const id of BROKERS) {
      const [client, peer, proxy] = await freePorts(3, this.#ports.signal);
      if (hasProxies) this.#proxies.set(id, new BrokerProxy(proxy, peer));
      const advertised = `CLIENT://127.0.0.1:${client},PEER://127.0.0.1:${hasProxies ? proxy : peer}`;
      nodes.push({
        id,
        roles: 'broker',
        ports: { CLIENT: client, PEER: peer },
        settings: { 'advertised.listeners': advertised },
      });
    }
    this.#local = await LocalCluster.create({
      command: [cliOf(fileURLToPath(new URL('../..', import.meta.url)))],
      nodes,
      settings: { 'logging.level': 'warn', ...settings },
      timeoutMs: LIMIT_MS,
    });
    await Promise.all(nodes.map(({ id }) => this.startNode(id)));
    this.brokers = BROKERS.map((id) => this.#local.node(id).address);
    this.admin = new Admin({ brokers: this.brokers });
  }

  /** The end of each node's log. */
  get log() {
    return this.#local?.stderr ?? '';
  }

  async createTopic(name, { minInSync, flush }) {
    const configs = { 'min.insync.replicas': `${minInSync}`, 'flush.policy': flush };
    await this.admin.topics.create({ name, assignments: [BROKERS], configs });
  }

  /** Resolves when `isDone` holds for the partition of each topic. */
  untilPartitions(what, topics, isDone) {
    return until(what, async () => {
      const described = await this.admin.topics.describeMany(topics);
      return described.every(({ error, partitions }) => error === undefined && isDone(partitions[0]));
    });
  }

  async startNode(id) {
    await this.#proxies.get(id)?.open();
    for (const proxy of this.#proxies.values()) proxy.dropped.delete(id);
    await this.#local.node(id).restart();
  }

  /** Drops all data between this broker and the others. Clients and the controller still reach it. */
  cutOff(id) {
    for (const other of BROKERS.filter((each) => each !== id)) {
      this.#proxies.get(id).dropped.add(other);
      this.#proxies.get(other).dropped.add(id);
    }
  }

  /** Shuts the broker down cleanly. */
  async stop(id) {
    await this.#local.node(id).stop();
    this.#proxies.get(id)?.close();
  }

  async kill(id) {
    await this.#local.node(id).kill();
    this.#proxies.get(id)?.close();
  }

  async eraseDisk(id) {
    await rm(this.#local.node(id).dataDirectory, { recursive: true });
  }

  async dispose() {
    await this.admin?.close();
    await this.#local?.dispose();
    for (const proxy of this.#proxies.values()) proxy.close();
    this.#ports.abort();
  }
}
