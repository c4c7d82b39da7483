// A WatchMetadata stream to one broker while leaders are in doubt or topics are watched. It delivers changes
// as soon as that broker knows them. It only supplements the polling by `ClusterMetadata`, because a broker
// that is cut off from the controllers sends nothing until its session expires.
import { backoffMs, SilenceTimer } from '@tidemark/async';
import type { Clock, Timer } from '@tidemark/core';
import { clusterService, type CallDefinition, type RequestOf, type ResponseOf } from '@tidemark/grpc';
import { SLOW_RESPONSE_MS } from '../connection/connections.ts';
import { watchDownload } from '../connection/download-watch.ts';
import type { CallStream } from '../connection/transport.ts';

type WatchRequest = RequestOf<typeof clusterService.WatchMetadata>;
type WatchResponse = ResponseOf<typeof clusterService.WatchMetadata>;
export type WatchedMetadata = NonNullable<WatchResponse['metadata']>;

/**
 * What a response lists: `all` topics of the cluster, the `changed` ones among them, or some of the `tracked`
 * topics.
 */
export type MetadataScope = 'all' | 'changed' | 'tracked';

export interface MetadataWatchOptions {
  /** Opens the stream to a broker. Returns undefined if the client is closed. */
  readonly open: (
    address: string,
    call: typeof method,
  ) => CallStream<WatchRequest, WatchResponse> | undefined;
  readonly clock: Clock;
  readonly random: () => number;
  /** Returns a different address with each call, or undefined if there is none at the moment. */
  readonly nextAddress: () => string | undefined;
  /** Number of known addresses. */
  readonly addressCount: () => number;
  readonly topics: () => readonly string[];
  /** Receives each update. */
  readonly onMetadata: (metadata: WatchedMetadata, scope: MetadataScope) => void;
}

/**
 * How long the watch continues after the last doubt about a leader. Clients that wait for a leader report
 * doubts more often than that.
 */
const LASTS_MS = 10_000;
const BACKOFF = { firstMs: 50, maxMs: 1_000 };
/** Backoff while no leader is in doubt and the watch is less urgent. */
const HELD_BACKOFF = { firstMs: 50, maxMs: 10_000 };

const method: CallDefinition<WatchRequest, WatchResponse> = clusterService.WatchMetadata;

export class MetadataWatch {
  readonly #options: MetadataWatchOptions;
  #stream: CallStream<WatchRequest, WatchResponse> | undefined;
  /** Address of the watched broker. */
  #address: string | undefined;
  #untilMs = -Infinity;
  /** Callers that need the watch regardless of leaders, and how many of them watch all topics. */
  #holders = 0;
  #holdersOfAll = 0;
  #failures = 0;
  /**
   * The pending timer. Depending on the state, it ends the watch, limits the wait for the first response, or
   * starts the next attempt.
   */
  #timer: Timer | undefined;
  #live = false;
  #closed = false;

  constructor(options: MetadataWatchOptions) {
    this.#options = options;
  }

  /** The address of the watched broker, while there is a stream. */
  get address(): string | undefined {
    return this.#stream && this.#address;
  }

  /** The stream has delivered metadata, so changes known to the broker arrive at once. */
  get isLive(): boolean {
    return this.#live;
  }

  /**
   * Whether the watch is live and delivers the changes of the tracked topics, or of every topic if `all` is
   * true.
   */
  covers(all: boolean): boolean {
    return this.#live && (!all || this.#holdersOfAll > 0);
  }

  /** Whether a leader was recently in doubt. */
  get isWanted(): boolean {
    return this.#options.clock.monotonicMs() < this.#untilMs;
  }

  /** Keeps watching because a leader is in doubt. */
  keep(): void {
    if (this.#closed) return;
    this.#untilMs = this.#options.clock.monotonicMs() + LASTS_MS;
    this.#begin();
  }

  /** Watches until the returned function is called. `all` includes all topics. */
  hold(all: boolean): () => void {
    if (this.#closed) return () => undefined;
    this.#holders += 1;
    if (all) this.#holdersOfAll += 1;
    if (all && this.#holdersOfAll === 1) this.restart();
    this.#begin();
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.#holders -= 1;
      if (all) this.#holdersOfAll -= 1;
      if (this.#holders === 0 && this.#live) this.#endLater();
      else if (!this.#isNeeded) this.#drop();
    };
  }

  /** Adds topics to the open stream. The broker sends their metadata at once, and then their changes. */
  add(names: readonly string[]): void {
    this.#stream?.write({ topics: names.map((name) => ({ name })) });
  }

  /** Restarts the stream with the current topics. */
  restart(): void {
    if (this.#stream === undefined) return;
    this.#drop();
    this.#open();
  }

  /** Switches to another broker if this one is being watched. */
  leave(address: string): void {
    if (this.#stream === undefined || this.#address !== address) return;
    this.#drop();
    if (this.#isNeeded) this.#open();
  }

  close(): void {
    this.#closed = true;
    this.#drop();
  }

  get #isNeeded(): boolean {
    return !this.#closed && (this.#holders > 0 || this.isWanted);
  }

  #begin(): void {
    if (this.#stream !== undefined || this.#timer !== undefined) return;
    this.#failures = 0;
    this.#open();
  }

  #open(): void {
    const { open, nextAddress, topics, clock, onMetadata } = this.#options;
    const all = this.#holdersOfAll > 0;
    this.#address = nextAddress();
    if (this.#address === undefined) {
      this.#failed();
      return;
    }
    const stream = open(this.#address, method);
    if (stream === undefined) return;
    this.#stream = stream;
    const ended = (): void => {
      if (stream === this.#stream) this.#failed();
    };
    stream.on('error', ended);
    stream.on('end', ended);
    stream.on('data', ({ metadata, onlyChanges }: WatchResponse) => {
      if (stream !== this.#stream || metadata === null) return;
      if (!this.#live) {
        this.#live = true;
        this.#failures = 0;
        this.#endLater();
      }
      onMetadata(metadata, !all ? 'tracked' : onlyChanges ? 'changed' : 'all');
    });
    stream.write(all ? { allTopics: true } : { topics: topics().map((name) => ({ name })) });
    // A working broker sends its current metadata at once.
    const hasProgressed = watchDownload(stream);
    this.#timer = new SilenceTimer({ clock, intervalMs: SLOW_RESPONSE_MS, hasProgressed, onLost: ended });
  }

  /** Tries the next address at once. Backs off when all addresses have failed. */
  #failed(): void {
    const { clock, random, addressCount } = this.#options;
    this.#drop();
    if (!this.#isNeeded) return;
    this.#failures += 1;
    const rounds = this.#failures - addressCount() + 1;
    const pauseMs = rounds <= 0 ? 0 : backoffMs(this.isWanted ? BACKOFF : HELD_BACKOFF, rounds, random);
    this.#timer = clock.setTimer(Math.ceil(pauseMs), () => {
      this.#timer = undefined;
      if (this.#isNeeded) this.#open();
    });
  }

  #endLater(): void {
    const { clock } = this.#options;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#holders > 0) return;
    this.#timer = clock.setTimer(Math.max(0, Math.ceil(this.#untilMs - clock.monotonicMs())), () => {
      if (this.#isNeeded) this.#endLater();
      else this.#drop();
    });
  }

  #drop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#live = false;
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
  }
}
