// What the active controller knows about the settings of brokers. It is not replicated: each new controller
// asks all brokers again. From `metadata.version` 5 on, the metadata also has the settings of stopped
// brokers.

import type { BrokerEpoch, BrokerId } from '@tidemark/core';
import type { BrokerImage } from '../image/metadata-image.ts';
import type { BrokerSettings } from './broker-settings.ts';

/** How a broker ran before its latest start. Undefined parts are not known. */
export interface FormerBroker {
  readonly settings: BrokerSettings | undefined;
  readonly endpoints: BrokerImage['endpoints'] | undefined;
}

interface Report {
  readonly epoch: BrokerEpoch;
  /** `unsupported` is the response of 0.1.0, which tells its settings only after it is unfenced. */
  readonly response: BrokerSettings | 'awaited' | 'unsupported';
}

export class SettingsReports {
  readonly #reports = new Map<BrokerId, Report>();
  /** The latest settings of each broker, which can be those of an earlier incarnation. */
  readonly #latest = new Map<BrokerId, BrokerSettings>();
  /** The brokers that have started, and whose changes have not been accepted yet. */
  readonly #former = new Map<BrokerId, FormerBroker>();
  /** For each broker that has restarted and not responded yet, the listeners that it had before. */
  readonly #earlierEndpoints = new Map<BrokerId, BrokerImage['endpoints']>();

  clear(): void {
    this.#reports.clear();
    this.#latest.clear();
    this.#former.clear();
    this.#earlierEndpoints.clear();
  }

  /** Records that a new incarnation has replaced `before`, or has joined if that is undefined. */
  registered(id: BrokerId, epoch: BrokerEpoch, before: BrokerImage | undefined): void {
    this.#reports.set(id, { epoch, response: 'awaited' });
    if (before === undefined) {
      this.#latest.delete(id);
      this.#former.delete(id);
      this.#earlierEndpoints.delete(id);
    }
    const endpoints = before && this.endpointsOf(before);
    if (endpoints !== undefined) this.#earlierEndpoints.set(id, endpoints);
    // A broker that crashes before its changes are accepted is still compared with what it was before them.
    const former = this.#former.get(id) ?? { settings: before && this.of(before), endpoints };
    this.#former.set(id, { ...former, endpoints: former.endpoints ?? endpoints });
  }

  /** Records that the broker is being asked. It stays fenced until it has responded. */
  requested(broker: BrokerImage): void {
    this.#reports.set(broker.id, { epoch: broker.epoch, response: 'awaited' });
    // The broker may have registered with the previous controller.
    if (broker.fenced && !this.#former.has(broker.id))
      this.#former.set(broker.id, { settings: broker.settings, endpoints: undefined });
  }

  responded({ id, epoch }: BrokerImage, response: BrokerSettings | 'unsupported'): void {
    if (this.#reports.get(id)?.epoch !== epoch) return;
    this.#reports.set(id, { epoch, response });
    this.#earlierEndpoints.delete(id);
    if (response !== 'unsupported') this.#latest.set(id, response);
  }

  /** From now on, the broker is one of those with which others are compared, unless it is unfit. */
  accept(id: BrokerId): void {
    this.#former.delete(id);
  }

  /** The response of the broker's present incarnation. Undefined if that has not been asked. */
  responseOf({ id, epoch }: BrokerImage): Report['response'] | undefined {
    const report = this.#reports.get(id);
    return report?.epoch === epoch ? report.response : undefined;
  }

  /** The settings of the broker's present incarnation, if it has reported them. */
  current(broker: BrokerImage): BrokerSettings | undefined {
    const response = this.responseOf(broker);
    return typeof response === 'string' ? undefined : response;
  }

  /** The latest settings that are known of the broker. */
  of(broker: BrokerImage): BrokerSettings | undefined {
    return this.#latest.get(broker.id) ?? broker.settings;
  }

  /**
   * The broker's listeners. Like its settings, they change only with its response. Before that,
   * it cannot be judged, and would clear an unfit broker that lacks the same listener.
   */
  endpointsOf({ id, endpoints }: BrokerImage): BrokerImage['endpoints'] {
    return this.#earlierEndpoints.get(id) ?? endpoints;
  }

  /** Defined from the start of a broker until its changes are accepted. */
  former(id: BrokerId): FormerBroker | undefined {
    return this.#former.get(id);
  }
}

export type SettingsView = Pick<SettingsReports, 'current' | 'endpointsOf' | 'former' | 'of' | 'responseOf'>;
