// A client of ProduceRecordStream that follows records.proto: it keeps its last token and the writes without
// a result.

import type { CallStream } from '@tidemark/client/internal';
import type { TidemarkError } from '@tidemark/core';
import { errorFromStatus, recordService } from '@tidemark/grpc';
import type {
  ProduceRecordStreamRequest,
  ProduceRecordStreamResponseOutput,
  ProducerStart,
  RecordReceiptOutput,
  TopicRecords,
} from '@tidemark/messages';
import type { ClientProcess } from './client-process.ts';

type Stream = CallStream<ProduceRecordStreamRequest, ProduceRecordStreamResponseOutput>;

export class ResumingProducer {
  readonly unanswered: TopicRecords[] = [];
  /** The receipts of all answered writes, and the token that came with `started` and with each result. */
  readonly receipts: RecordReceiptOutput[] = [];
  readonly tokens: Uint8Array[] = [];
  readonly #process: ClientProcess;
  readonly #start: ProducerStart;
  #stream: Stream | undefined;
  #isStarted = false;
  #isClosing = false;
  /** How many of the unanswered writes were sent on some stream. */
  #sentCount = 0;

  constructor(process: ClientProcess, start: ProducerStart) {
    this.#process = process;
    this.#start = start;
  }

  /** Resolves when the new stream ends. The previous one is not closed, as if a proxy had kept it. */
  connect(address: string): Promise<TidemarkError | undefined> {
    const connection = this.#process.options.transport!(address);
    const stream: Stream = connection.stream(recordService.ProduceRecordStream);
    this.#stream = stream;
    this.#isStarted = false;
    const resumeToken = this.tokens.at(-1);
    stream.write({
      start: { ...this.#start, ...(resumeToken && { resumeToken, resendCount: this.#sentCount }) },
    });
    stream.on('data', (response) => {
      if (this.#stream === stream) this.#receive(stream, response);
    });
    return new Promise((resolve) => {
      const finish = (error?: TidemarkError): void => {
        if (this.#stream === stream) this.#isStarted = false;
        resolve(error);
      };
      stream.on('error', (cause) => finish(errorFromStatus(cause, address)));
      stream.on('end', () => finish());
    });
  }

  write(write: TopicRecords): void {
    this.unanswered.push(write);
    if (!this.#isStarted) return;
    this.#sentCount += 1;
    this.#stream!.write({ write });
  }

  /** Closes the sending side after the writes so far, also that of later streams. */
  close(): void {
    this.#isClosing = true;
    if (this.#isStarted) this.#stream!.end();
  }

  #receive(stream: Stream, { started, result }: ProduceRecordStreamResponseOutput): void {
    if (started != null) {
      this.tokens.push(Uint8Array.from(started.resumeToken));
      this.#isStarted = true;
      this.#sentCount = this.unanswered.length;
      for (const write of this.unanswered) stream.write({ write });
      if (this.#isClosing) stream.end();
    } else if (result != null) {
      this.tokens.push(Uint8Array.from(result.resumeToken));
      this.receipts.push(...result.receipts);
      this.unanswered.shift();
      this.#sentCount -= 1;
    }
  }
}
