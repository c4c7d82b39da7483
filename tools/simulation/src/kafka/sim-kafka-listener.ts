// The Kafka listener of a simulated broker: the production server and request handlers, on simulated streams.

import { WorkScheduler } from '@tidemark/async';
import { createLogger, type RequestMetrics, RequestServer, Tracing } from '@tidemark/broker';
import { HealthRegistry } from '@tidemark/grpc';
import { type ByteStream, FetchSessionCache, KafkaServer } from '@tidemark/kafka';
import type { ClientFacingServer } from '@tidemark/node';
import type { ReportViolation } from '../cluster/checkers/violations.ts';
import { kafkaListenerAt, type ServingBroker } from '../cluster/nodes/simulated-node.ts';
import type { NodeSimClock } from '../ports/node-sim-clock.ts';
import type { SimPrng } from '../ports/sim-prng.ts';

/** How long a shutdown waits for pending requests, in milliseconds. */
const GRACE_MS = 500;
const DRAIN_CHECK_MS = 20;
const limits = { maxRequestBytes: 1024 * 1024, heapBytes: 0, maxIdleMs: 3_000 };
/** So few that a broker sometimes declines a session. */
const FETCH_SESSIONS = 3;
const log = createLogger('silent', {});

export class SimKafkaListener implements ClientFacingServer {
  readonly #clock: NodeSimClock;
  readonly #requests: RequestServer;
  #server: KafkaServer | undefined;

  constructor(broker: ServingBroker, metrics: RequestMetrics, report: ReportViolation, prng: SimPrng) {
    const { node, config, env } = broker;
    const { clock, onFatal } = env;
    this.#clock = clock;
    const tracing = new Tracing(() => undefined, clock);
    const scheduler = new WorkScheduler(clock);
    this.#requests = new RequestServer(node, { config, clock, scheduler, tracing, log, metrics, onFatal });
    const options = {
      limits,
      received: { buffers: env.buffers },
      fetchSessions: new FetchSessionCache(FETCH_SESSIONS, undefined, () => 1 + prng.below(2 ** 30)),
    };
    // Simulated clients send only valid requests.
    const onClosed = (client: string, cause: string): void =>
      report('client-refused', `the connection of ${client} was closed: ${cause}`);
    this.#requests.serve(
      {
        serve: () => undefined,
        serveKafka: (serviceOf) => {
          this.#server = new KafkaServer({ ...serviceOf(kafkaListenerAt('0.0.0.0')), onClosed }, options);
        },
      },
      new HealthRegistry(),
    );
    broker.clients = this;
  }

  accept(stream: ByteStream, client: string): void {
    this.#server!.accept(stream, { remoteAddress: client, certificate: undefined });
  }

  stop(): void {
    this.#requests.close();
    this.#server!.stop();
    this.#server!.drain();
  }

  async drained(): Promise<void> {
    for (
      let waitedMs = 0;
      waitedMs < GRACE_MS && this.#server!.connectionCount > 0;
      waitedMs += DRAIN_CHECK_MS
    ) {
      await new Promise<void>((resolve) => void this.#clock.after(DRAIN_CHECK_MS, resolve));
    }
  }
}
