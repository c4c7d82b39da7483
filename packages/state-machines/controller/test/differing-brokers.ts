// A cluster whose brokers have configuration files of their own, and report them as real ones do.

import { expect } from 'chai';
import {
  brokerAdvertisedListeners,
  brokerConfigs,
  brokerListeners,
  describeProblems,
  resolveConfig,
  type BrokerConfig,
} from '@tidemark/config';
import { brokerSettings, effectiveConfig, listReassignments } from '@tidemark/controller';
import { METADATA_VERSION_LEVEL, type BrokerId } from '@tidemark/core';
import { CLUSTER_ID, TestCluster, uuid } from './cluster.ts';

export const DELAY_MS = 60_000;
const STEP_MS = 2_000;

export class DifferingBrokers {
  readonly cluster: TestCluster;
  readonly #configs = new Map<number, BrokerConfig>();
  readonly #running = new Set<number>();
  readonly #crashed = new Set<number>();
  #incarnation = 1_000;

  /** Starts the brokers from 1 on, each with its file. */
  constructor(files: readonly string[], level = METADATA_VERSION_LEVEL) {
    this.cluster = new TestCluster(`node.id=100\nauto.replica.repair.delay.ms=${DELAY_MS}`, 1, level);
    this.cluster.must({ type: 'registerCluster', clusterId: CLUSTER_ID });
    this.cluster.failOver();
    for (const [at, file] of files.entries()) this.start(at + 1, file);
  }

  get image() {
    return this.cluster.image;
  }

  /** The cause of each unfit broker. */
  get unfit(): Record<number, string> {
    const causes = this.image
      .brokers()
      .map(({ id }) => [id, this.image.impairments(id).map(({ cause }) => cause)] as const);
    return Object.fromEntries(
      causes.flatMap(([id, all]) => (all.length === 0 ? [] : [[id, all.join('; ')]])),
    );
  }

  get unfitIds(): readonly number[] {
    return Object.keys(this.unfit).map(Number);
  }

  get replicaCounts(): readonly number[] {
    return this.image.brokers().map(({ id }) => this.image.replicaCounts(id).replicas);
  }

  get leaderCounts(): readonly number[] {
    return this.image.brokers().map(({ id }) => this.image.replicaCounts(id).leads);
  }

  /** The configuration that applies on the broker. */
  effective(id: number): BrokerConfig {
    return effectiveConfig(this.image, this.#configs.get(id)!);
  }

  /** Registers the broker, which stays fenced. Without `file`, it has the one of its previous start. */
  register(id: number, file?: string): void {
    if (file !== undefined) this.#configs.set(id, configOf(id, file));
    const config = this.#configs.get(id)!;
    const { cluster } = this;
    const { image } = cluster;
    const command = {
      type: 'registerBroker',
      clusterId: CLUSTER_ID,
      brokerId: id as BrokerId,
      incarnationId: uuid(++this.#incarnation),
      endpoints: brokerListeners(config).map((listener) => {
        const advertised = brokerAdvertisedListeners(config).find(({ name }) => name === listener.name);
        const { name, host, port } = advertised ?? { ...listener, host: `broker-${id}` };
        return { name, host, port };
      }),
      rack: '',
      directoryId: uuid(id),
      previousBrokerEpoch: this.#crashed.delete(id) ? -1 : (image.broker(id)?.epoch ?? -1),
      flushPolicy: config.get('flush.policy'),
    } as const;
    const { brokerEpoch } = cluster.must(command);
    cluster.sessions.registered(command, brokerEpoch, image, cluster.config, cluster.nowMs);
    cluster.sessions.touch(command.brokerId, brokerEpoch, cluster.nowMs);
  }

  /** The broker responds to the controller's request for its settings. */
  report(id: number): void {
    const broker = this.image.broker(id)!;
    this.cluster.sessions.settings.requested(broker);
    this.cluster.sessions.settings.responded(broker, brokerSettings(this.#configs.get(id)!));
  }

  heartbeat(id: number): void {
    const result = this.cluster.heartbeat(id);
    if (result.ok && !result.response.fenced) this.cluster.sessions.unfenced(id as BrokerId, this.image);
  }

  start(id: number, file?: string): void {
    this.register(id, file);
    this.report(id);
    this.heartbeat(id);
    this.#running.add(id);
    this.#catchUp();
    this.cluster.runDueTasks();
  }

  stop(id: number): void {
    this.cluster.fence(id);
    this.#running.delete(id);
    this.cluster.runDueTasks();
  }

  crash(id: number): void {
    this.#crashed.add(id);
    this.stop(id);
  }

  restart(id: number, file?: string): void {
    this.stop(id);
    this.start(id, file);
  }

  /** Another controller becomes active, and asks the running brokers. */
  failOver(): void {
    this.cluster.failOver();
    for (const broker of this.image.brokers()) this.cluster.sessions.settings.requested(broker);
    for (const id of this.#running) this.report(id);
    this.cluster.runDueTasks();
  }

  /** Lets time pass, in which all running replicas catch up. */
  pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      this.cluster.nowMs += STEP_MS;
      for (const id of this.#running) this.heartbeat(id);
      this.cluster.runDueTasks();
      this.#catchUp();
    }
  }

  /** Creates a topic, and returns 'ok' or the message of the error. */
  create(name: string, partitionCount: number, replicationFactor: number): string {
    const [result] = this.cluster.create({ name, partitionCount, replicationFactor });
    return result!.ok ? 'ok' : result!.message;
  }

  configure(broker: number | '', name: string, value?: string): void {
    const resources = [
      { resource: { type: 'broker', name: `${broker}` }, changes: [{ name, value }] },
    ] as const;
    const [result] = this.cluster.must({ type: 'alterConfigs', resources, validateOnly: false }).resources;
    expect(result).to.include({ ok: true });
    this.cluster.runDueTasks();
  }

  get isMoving(): boolean {
    return listReassignments(this.image).length > 0;
  }

  #catchUp(): void {
    for (const { id: topicId, name, partitions } of this.image.topics()) {
      for (const { partition: index } of partitions) {
        const state = this.cluster.partition(name, index);
        const { leader, replicas, isr } = state;
        const running = replicas.filter((id) => this.#running.has(id));
        if (leader === -1 || running.length === isr.length) continue;
        const incarnation = (id: BrokerId) => ({ brokerId: id, brokerEpoch: this.image.broker(id)!.epoch });
        const partitions = [
          { ...state, topicId, newIsr: running.map(incarnation), leaderRecoveryState: 'recovered' as const },
        ];
        this.cluster.must({ type: 'alterPartition', ...incarnation(leader), partitions });
      }
    }
  }
}

function configOf(id: number, file: string): BrokerConfig {
  const resolved = resolveConfig(brokerConfigs, { file: `node.id=${id}\n${file}` });
  if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
  return resolved.config;
}
