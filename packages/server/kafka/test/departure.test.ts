// What the Kafka clients of a broker see when it shuts down while another broker takes over.

import { expect } from 'chai';
import { NodeMemory } from '@tidemark/async';
import { errorTable } from '@tidemark/core';
import { SimClock } from '@tidemark/simulation';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../../../../test/integration/cluster.ts';
import { TestMemory } from '../../../transport/grpc/test/test-memory.ts';
import { batchOf } from '../../broker/test/harness.ts';
import { apiVersions, produce } from '../src/generated/apis.ts';
import { FetchSessionCache } from '../src/server/fetch-session-cache.ts';
import { KafkaServer, type KafkaService } from '../src/server/kafka-server.ts';
import { encoded, RawClient } from './raw-client.ts';

const ignore = (): void => undefined;

/** A server on simulated time. `events` has what its clients see, with the time since its start. */
class Scene {
  readonly clock = new SimClock();
  readonly events: string[] = [];
  readonly #startMs = this.clock.monotonicMs();
  readonly #server: KafkaServer;

  constructor() {
    const context = {
      clock: this.clock,
      memory: new NodeMemory(this.clock, { heapBytes: Infinity, bufferBytes: Infinity }),
      metadata: { image: { partitionCount: 0, parts: { features: new Map() } } },
      scheduler: { mayStart: () => true },
      connections: { add: ignore, remove: ignore },
    };
    const fail = (): void => this.#note('failed');
    const service = { context, principalOf: () => 'User:a', onClosed: fail, onFatal: fail };
    this.#server = new KafkaServer(service as unknown as KafkaService, {
      limits: { maxRequestBytes: 1_000, heapBytes: 0, maxIdleMs: 600_000 },
      received: new TestMemory(1_000_000),
      fetchSessions: new FetchSessionCache(0),
    });
  }

  /** Returns a function that sends a request. */
  connect(onEnd = ignore): () => void {
    let receive: (chunk: Buffer) => void = ignore;
    const closing: (() => void)[] = [];
    const end = (): void =>
      void this.clock.setTimer(0, () => {
        this.#note('closed');
        for (const listener of closing) listener();
        onEnd();
      });
    this.#server.accept(
      {
        onData: (listener) => (receive = listener),
        onClose: (listener) => closing.push(listener),
        write: (messages) => {
          this.#note('response');
          for (const { taken } of messages) taken?.();
        },
        pause: ignore,
        resume: ignore,
        end,
        destroy: end,
      },
      { remoteAddress: '127.0.0.1', certificate: undefined },
    );
    return () => receive(encoded(apiVersions, 0, {}));
  }

  async depart(): Promise<void> {
    await this.clock.settle(this.#server.departed(3_000).then(() => this.#note('departed')));
  }

  #note(event: string): void {
    this.events.push(`${this.clock.monotonicMs() - this.#startMs} ${event}`);
  }
}

describe('a broker that has handed over its partitions', () => {
  it('does not wait without clients', async () => {
    const scene = new Scene();
    await scene.depart();
    expect(scene.events).to.deep.equal(['0 departed']);
  });

  it('closes connections when they are quiet, and still serves a client that then reconnects', async () => {
    const scene = new Scene();
    const reconnect = (): void => void scene.clock.setTimer(100, () => scene.connect()());
    scene.clock.setTimer(250, scene.connect(reconnect));
    await scene.depart();
    expect(scene.events).to.deep.equal(['250 response', '750 closed', '850 response', '1350 departed']);
  });

  it('does not wait longer than its limit for a client that never leaves', async () => {
    const scene = new Scene();
    let send = scene.connect(() => (send = scene.connect()));
    for (let ms = 150; ms < 5_000; ms += 300) scene.clock.setTimer(ms, () => send());
    await scene.depart();
    expect(scene.events.filter((event) => !event.endsWith('response'))).to.deep.equal([
      '2000 closed',
      '3000 departed',
    ]);
  });

  it('keeps a connection open after SIGTERM, while its client looks for the new leader @extended', async () => {
    const nodes = [{ id: 1 }, { id: 2, roles: 'broker' }] as const;
    const cluster = await Cluster.start({ nodes, hasKafka: true, settings: ONLY_KILLS_FAIL_OVER });
    try {
      const { server } = cluster.node(2);
      await cluster.admin().topics.create({ name: 'a', assignments: [[2, 1]] });
      const client = await RawClient.connect(server.ports.KAFKA!);
      const topicData = [{ name: 'a', topicId: '', partitionData: [{ index: 0, records: batchOf(['a']) }] }];
      let usedMs = 0;
      const produceUntil = async (errorCode: number): Promise<void> => {
        for (let code: number | undefined; code !== errorCode;) {
          const sentMs = performance.now();
          const request = { acks: 1, timeoutMs: 60_000, transactionalId: null, topicData };
          code = (await client.call(produce, 9, request)).responses[0]!.partitionResponses[0]!.errorCode;
          usedMs = sentMs;
        }
      };
      await produceUntil(0);
      const signalledMs = performance.now();
      const stopped = server.stop();
      // On a busy machine, the client can be so slow that the broker closes the connection first.
      await produceUntil(errorTable.NOT_LEADER_OR_FOLLOWER.code).catch(ignore);
      await client.closed.catch(ignore);
      expect(performance.now()).to.be.at.least(Math.min(usedMs + 500, signalledMs + 2_000));
      expect(await stopped).to.equal(0);
    } finally {
      await cluster.dispose();
    }
  });
});
