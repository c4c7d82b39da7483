// Collects the settings of brokers for the active controller, which asks each incarnation until it responds.
// The controller asks, instead of brokers telling it, because a controller of 0.1.0 would reject a
// registration with settings, and because each new controller needs them again.

import { BACKOFF, jitterFrom, retryUntilDone, Sleeper } from '@tidemark/async';
import { FieldReader, FieldWriter, MalformedRecord, struct, text } from '@tidemark/codec';
import { brokerSettings, textMap, type BrokerImage, type BrokerSettings } from '@tidemark/controller';
import type { BrokerId, Clock, NodeId } from '@tidemark/core';
import type { MetadataNodeOptions } from '../metadata-node-options.ts';
import { requestKinds } from '../peer/leader-requests.ts';
import type { PeerRequests } from '../peer/peer-requests.ts';
import type { ActiveController } from './active-controller.ts';

/** Asks a broker of 0.1.0 for its settings. Resolves with undefined if it does not respond. */
export type FirstReleaseSettings = (broker: BrokerId) => Promise<BrokerSettings | undefined>;

export interface SettingsSurveyOptions extends Pick<MetadataNodeOptions, 'broker' | 'config' | 'prng'> {
  /** The clock of the sessions. */
  readonly clock: Clock;
  readonly active: Pick<ActiveController, 'pendingImage' | 'sessions'>;
  readonly requests: Pick<PeerRequests, 'call' | 'serve'>;
  readonly onResponse: () => void;
  readonly onFatal: (cause: unknown) => void;
}

/**
 * The incarnation is named, because a new process responds at the address of the old one before it registers.
 */
const responseCodec = struct({ incarnationId: text, settings: textMap });

/**
 * A starting broker waits for the request, so a lost one is repeated soon. Slow links get more time later.
 */
const TIMEOUT_MS = { first: 250, max: 8_000 };

export class SettingsSurvey {
  /** The incarnation of the broker in this process. Empty until it begins to register. */
  incarnationId = '';
  /** Brokers of 0.1.0 do not know the request, but their health reports have most of the settings. */
  firstRelease: FirstReleaseSettings | undefined;
  readonly #options: SettingsSurveyOptions;
  readonly #own: BrokerSettings;
  /** Defined while this node is the active controller. `asked` has the last incarnation of each broker. */
  #term: { readonly sleeper: Sleeper; readonly asked: Map<BrokerId, string> } | undefined;

  constructor(options: SettingsSurveyOptions) {
    this.#options = options;
    this.#own = brokerSettings(options.config);
    options.requests.serve(requestKinds.brokerSettings, () => {
      const writer = new FieldWriter();
      responseCodec.write(writer, { incarnationId: this.incarnationId, settings: this.#own });
      return Promise.resolve(writer.finish());
    });
  }

  activate(): void {
    this.deactivate();
    this.#term = { sleeper: new Sleeper(this.#options.clock), asked: new Map() };
    this.update();
  }

  deactivate(): void {
    this.#term?.sleeper.close();
    this.#term = undefined;
  }

  /** Call this after each change of the brokers in the metadata. */
  update(): void {
    if (this.#term === undefined) return;
    const { active, onFatal } = this.#options;
    const { sleeper, asked } = this.#term;
    for (const broker of active.pendingImage.brokers()) {
      if (asked.get(broker.id) === broker.incarnationId) continue;
      asked.set(broker.id, broker.incarnationId);
      active.sessions.settings.requested(broker);
      this.#survey(broker, sleeper).catch(onFatal);
    }
  }

  async #survey(broker: BrokerImage, sleeper: Sleeper): Promise<void> {
    const { active, clock, prng, onResponse } = this.#options;
    const isWanted = (): boolean =>
      !sleeper.isClosed && active.pendingImage.broker(broker.id)?.epoch === broker.epoch;
    const isPresent = (): boolean =>
      (active.sessions.deadlineMs(broker.id) ?? -Infinity) > clock.monotonicMs();
    let timeoutMs = TIMEOUT_MS.first;
    await retryUntilDone(sleeper, { ...BACKOFF.failover, random: jitterFrom(prng) }, async () => {
      if (!isWanted()) return true;
      if (!isPresent()) return false;
      const isFirstRelease = active.sessions.settings.responseOf(broker) === 'unsupported';
      const response = await (isFirstRelease ? this.firstRelease?.(broker.id) : this.#ask(broker, timeoutMs));
      timeoutMs = Math.min(2 * timeoutMs, TIMEOUT_MS.max);
      if (!isWanted()) return true;
      if (response === undefined) return false;
      active.sessions.settings.responded(broker, response);
      onResponse();
      return response !== 'unsupported';
    });
  }

  async #ask(
    { id, incarnationId }: BrokerImage,
    timeoutMs: number,
  ): Promise<BrokerSettings | 'unsupported' | undefined> {
    const { broker: self, requests } = this.#options;
    if (id === self) return incarnationId === this.incarnationId ? this.#own : undefined;
    const node = id as number as NodeId;
    const result = await requests.call(node, requestKinds.brokerSettings, new Uint8Array(0), timeoutMs);
    if (!result.ok) return result.error === 'UNSUPPORTED_VERSION' ? 'unsupported' : undefined;
    try {
      const response = responseCodec.read(new FieldReader(result.body));
      return response.incarnationId === incarnationId ? response.settings : undefined;
    } catch (error) {
      if (error instanceof MalformedRecord) return undefined;
      throw error;
    }
  }
}
