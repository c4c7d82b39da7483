// A client of RecordService for tests: a plain grpc-js client, as third-party clients are.
import type { Client } from '@grpc/grpc-js';
import { errorFromStatus, recordService } from '@tidemark/grpc';
import type {
  ConsumeRecordsRequest,
  ConsumeRecordsResponseOutput,
  ReceivedRecordOutput,
} from '@tidemark/messages';
import { TestStream } from '../../../packages/server/broker/test/harness.ts';

/** A client of ConsumeRecords. */
export class Member {
  readonly stream: TestStream<ConsumeRecordsRequest, ConsumeRecordsResponseOutput>;
  readonly acknowledged: Uint8Array[] = [];
  /** The names of the errors in `lost` and in the status. */
  readonly errors: string[] = [];
  readonly lost: Uint8Array[] = [];
  resumeToken: Uint8Array | undefined;
  #received: ReceivedRecordOutput[] = [];

  constructor(client: Client, first: ConsumeRecordsRequest) {
    const { path, requestSerialize, responseDeserialize } = recordService.ConsumeRecords;
    this.stream = new TestStream(client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize));
    this.stream.send(first);
  }

  acknowledge(records: readonly ReceivedRecordOutput[]): void {
    this.stream.send({ acknowledge: { deliveryIds: records.map(({ deliveryId }) => deliveryId) } });
  }

  /** Returns the next `count` records. */
  async take(count: number): Promise<ReceivedRecordOutput[]> {
    await this.until(() => this.#received.length >= count);
    return this.#received.splice(0, count);
  }

  async until(isDone: () => boolean): Promise<void> {
    while (!isDone())
      if (!(await this.#next())) throw new Error(`the stream has ended: ${this.errors.join()}`);
  }

  /** Leaves the group and waits for the end of the stream. */
  async leave(): Promise<void> {
    this.stream.call.end?.();
    await this.end();
  }

  async end(): Promise<void> {
    while (await this.#next());
  }

  async #next(): Promise<boolean> {
    const message = await this.stream
      .next()
      .catch((status: unknown) => void this.errors.push(errorFromStatus(status, 'the broker').error));
    if (message === undefined) return false;
    this.resumeToken ??= message.joined?.resumeToken;
    this.#received.push(...(message.records?.records ?? []));
    this.acknowledged.push(...(message.acknowledged?.deliveryIds ?? []));
    this.lost.push(...(message.lost?.deliveryIds ?? []));
    if (message.lost) this.errors.push(message.lost.error!.name);
    return true;
  }
}

export const valuesOf = (records: readonly ReceivedRecordOutput[]): readonly string[] =>
  records.map(({ value }) => Buffer.from(value!).toString());
