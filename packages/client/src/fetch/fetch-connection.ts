// The fetch stream to one broker. The client tells the broker which partitions to push and grants credit in
// bytes. Changes made in the same task are sent as one message, and credit is returned in larger portions to
// save messages. A broker without new records is silent, as is a frozen or disconnected one, so it is probed
// after a period of silence.
import { partitionName, TidemarkError, type Clock, type IsolationLevel } from '@tidemark/core';
import { errorFromStatus, logService } from '@tidemark/grpc';
import type {
  FetchPartition,
  FetchPartitionResultOutput,
  FetchStreamRequest,
  FetchStreamResponseOutput,
} from '@tidemark/messages';
import { StreamProbe } from '../connection/stream-probe.ts';
import type { CallStream, Connection } from '../connection/transport.ts';
import { wireIsolationLevel } from '../metadata/offset-lookup.ts';

/** Selects the records that brokers send. */
export type FetchFilter = Pick<FetchStreamRequest, 'groupId' | 'inlineBindings'>;

export interface FetchConnectionOptions {
  readonly brokerId: number;
  readonly channel: Connection;
  readonly clock: Clock;
  /** Maximum number of bytes in transit or prefetched. */
  readonly windowBytes: number;
  /**
   * Initial credit: the window minus bytes already prefetched. If negative, the application must first take
   * that many bytes.
   */
  readonly beginsWithBytes: number;
  readonly maxMessageBytes: number;
  readonly minBytes: number;
  readonly maxWaitMs: number;
  readonly isolationLevel: IsolationLevel;
  readonly filter: FetchFilter | undefined;
  readonly rackId: string | undefined;
  readonly onResult: (result: FetchPartitionResultOutput) => void;
  /** Called after each message, including empty ones, when its results were handled. */
  readonly onHeard: () => void;
  /** Called repeatedly while the broker does not respond to probes. */
  readonly onSilent: () => void;
  /** The stream has failed and must be replaced. */
  readonly onBroken: (error: TidemarkError) => void;
  /**
   * Starts watching the metadata for leader changes, and returns a function that stops the watch. It is used
   * instead of probes if the connection `isMonitored`.
   */
  readonly watchLeaders: () => () => void;
}

interface Reference {
  readonly topic: string;
  readonly partition: number;
}

export class FetchConnection {
  readonly brokerId: number;
  readonly #options: FetchConnectionOptions;
  #stream: CallStream<FetchStreamRequest, FetchStreamResponseOutput> | undefined;
  #add = new Map<string, FetchPartition>();
  #remove = new Map<string, Reference>();
  #owedBytes: number;
  #probe: StreamProbe | undefined;
  #stopWatching: (() => void) | undefined;
  #scheduled = false;
  #closed = false;

  constructor(options: FetchConnectionOptions) {
    this.#options = options;
    this.brokerId = options.brokerId;
    this.#owedBytes = options.beginsWithBytes;
  }

  /** Starts fetching the partition at the given offset, or moves it there. */
  add(partition: FetchPartition & Reference): void {
    const name = partitionName(partition.topic, partition.partition);
    this.#remove.delete(name);
    this.#add.set(name, partition);
    this.#schedule();
  }

  remove({ topic, partition }: Reference): void {
    const name = partitionName(topic, partition);
    this.#add.delete(name);
    this.#remove.set(name, { topic, partition });
    this.#schedule();
  }

  /** Returns credit for bytes that the application has taken or the client has discarded. */
  grantCredit(bytes: number): void {
    this.#owedBytes += bytes;
    if (this.#owedBytes * 4 >= this.#options.windowBytes) this.#schedule();
  }

  close(): void {
    this.#closed = true;
    this.#probe?.cancel();
    this.#stopWatching?.();
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
  }

  #schedule(): void {
    if (this.#scheduled || this.#closed) return;
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      if (!this.#closed) this.#send();
    });
  }

  #send(): void {
    const { maxMessageBytes, minBytes, maxWaitMs, isolationLevel, filter, rackId } = this.#options;
    // The first message must contain a partition.
    if (this.#stream === undefined && this.#add.size === 0) return;
    const first = { maxBytes: maxMessageBytes, minBytes, maxWaitMs, ...filter };
    const limits = this.#stream === undefined ? first : {};
    const stream = (this.#stream ??= this.#open());
    const creditBytes = Math.max(0, this.#owedBytes);
    stream.write({
      ...limits,
      add: [...this.#add.values()],
      remove: [...this.#remove.values()],
      creditBytes,
      ...(this.#add.size > 0 ? { isolationLevel: wireIsolationLevel(isolationLevel) } : {}),
      ...(this.#add.size > 0 && rackId !== undefined ? { rackId } : {}),
    });
    this.#add = new Map();
    this.#remove = new Map();
    this.#owedBytes -= creditBytes;
  }

  #open(): CallStream<FetchStreamRequest, FetchStreamResponseOutput> {
    const { channel, clock, onResult, onHeard, onSilent, onBroken } = this.#options;
    const stream = channel.stream(logService.FetchStream);
    if (channel.isMonitored === true) this.#stopWatching = this.#options.watchLeaders();
    else
      this.#probe = new StreamProbe({ clock, stream, probe: () => stream.write({ probe: true }), onSilent });
    const broken = (error: TidemarkError): void => {
      if (this.#closed) return;
      this.close();
      onBroken(error);
    };
    stream.on('data', (message: FetchStreamResponseOutput) => {
      if (this.#closed) return;
      this.#probe?.heard();
      for (const result of message.results) onResult(result);
      onHeard();
    });
    stream.on('error', (error: unknown) => {
      broken(errorFromStatus(error, channel.address));
    });
    stream.on('end', () => {
      broken(new TidemarkError('NETWORK_EXCEPTION', `${channel.address} closed the fetch stream`));
    });
    return stream;
  }
}
