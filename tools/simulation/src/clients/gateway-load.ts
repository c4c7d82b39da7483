// Applications that have nothing but the protos. Each stream and call goes to a random broker, whose gateway does the work. Consumers and workers
// finish records in any order, and are killed or close their streams while they have some.

import type { CallStream, Connection } from '@tidemark/client/internal';
import { decodeUtf8, encodeUtf8 } from '@tidemark/core';
import { recordService, type CallDefinition } from '@tidemark/grpc';
import { JOB_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import { ApplicationLoad, unless } from './application-load.ts';
import type { ClientProcess } from './client-process.ts';

const TOPIC = `${JOB_TOPIC_PREFIX}gateway-records`;
const GROUPS = ['gateway-consumers'] as const;
const KEYS = 3;

/** Sets up a stream of a new process. `send` does nothing after the stream has ended. */
type Session<Request, Response> = (
  send: (request: Request) => void,
  process: ClientProcess,
) => (response: Response) => void;

const numberOf = (bytes: Uint8Array | undefined): number => Number(decodeUtf8(bytes!));

export class GatewayLoad extends ApplicationLoad {
  readonly clients = ['gateway-producer', ...GROUPS];
  /** The number of each record with a receipt, by `partition:offset`. */
  readonly #stored = new Map<string, number>();
  #sent = 0;

  start(): void {
    this.track(`the records in ${TOPIC}`, this.#runRecords());
  }

  async #runRecords(): Promise<void> {
    const operator = this.process('gateway-operator');
    const admin = this.admin(operator);
    const topic = { name: TOPIC, partitions: this.options.partitions, configs: { 'retention.ms': '-1' } };
    await this.until(operator, () => admin.topics.create(topic).catch(unless('TOPIC_ALREADY_EXISTS')));
    const finished = GROUPS.map((group) => this.#consume(group));
    this.#produce();
    while (!this.faultsStopped || this.#stored.size === 0) await operator.pause(200);
    const expected = [...this.#stored];
    await this.until(operator, () => {
      for (const [location] of expected)
        if (finished.some((each) => !each.has(location))) throw new Error(`unfinished: ${location}`);
      return Promise.resolve();
    });
    for (const [location, number] of expected) {
      if (finished.some((each) => each.get(location) !== number))
        this.world.violations.report('record-misrouted', `the receipt of record ${number} names ${location}`);
    }
  }

  #produce(): void {
    void this.#keepOpen('gateway-producer', recordService.ProduceRecordStream, (send, process) => {
      const unanswered: number[][] = [];
      const write = (): void => {
        if (this.faultsStopped && this.#stored.size > 0) return;
        const numbers = Array.from({ length: 1 + this.prng.below(3) }, () => this.#sent++);
        const records = numbers.map((each) => ({
          key: encodeUtf8(`${each % KEYS}`),
          value: encodeUtf8(`${each}`),
        }));
        unanswered.push(numbers);
        send({ write: { topic: TOPIC, records } });
        process.clock.after(this.prng.below(2 * this.options.pauseMs), write);
      };
      send({ start: { topics: [TOPIC] } });
      write();
      return ({ result }) => {
        if (result == null) return;
        const numbers = unanswered.shift()!;
        result.receipts.forEach(({ error, partition, offset }, at) => {
          if (error === null) this.#stored.set(`${partition}:${offset}`, numbers[at]!);
        });
      };
    });
  }

  /** Returns the records that a member has finished, like `#stored`. */
  #consume(group: (typeof GROUPS)[number]): ReadonlyMap<string, number> {
    const finished = new Map<string, number>();
    void this.#keepOpen(group, recordService.ConsumeRecords, (send, process) => {
      send({ join: { group, topics: [TOPIC], maxUnacknowledged: 20 } });
      return ({ records }) => {
        for (const { deliveryId, partition, offset, value } of records?.records ?? []) {
          process.clock.after(this.#workMs(), () => {
            finished.set(`${partition}:${offset}`, numberOf(value));
            send({ acknowledge: { deliveryIds: [deliveryId] } });
          });
        }
      };
    });
    return finished;
  }

  /** Runs one process after the other, each with one stream. It ends with its stream, or earlier while there are faults. */
  async #keepOpen<Request, Response>(
    name: string,
    method: CallDefinition<Request, Response>,
    session: Session<Request, Response>,
  ): Promise<void> {
    const supervisor = this.process(`${name}-supervisor`);
    for (;;) {
      const process = this.process(name);
      const stream: CallStream<Request, Response> = this.#connect(process).stream(method);
      let isOpen = true;
      const send = (request: Request): void => {
        if (isOpen) stream.write(request);
      };
      await new Promise<void>((resolve) => {
        stream.on('error', () => resolve());
        stream.on('end', resolve);
        stream.on('data', session(send, process));
        process.clock.after(this.prng.below(2 * this.options.workerMs), () => {
          if (this.faultsStopped) return;
          isOpen = false;
          if (this.prng.chance(2)) resolve();
          else stream.end();
        });
      });
      process.kill();
      await supervisor.pause(100);
    }
  }

  #connect({ options }: ClientProcess): Connection {
    return options.transport!(this.prng.pick(this.network.addresses));
  }

  /** Some records take much longer than the ones after them. */
  #workMs(): number {
    return this.prng.below(this.prng.chance(10) ? 400 : 30);
  }
}
