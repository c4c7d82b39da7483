// Sends a request that any broker can serve, and that is safe to repeat. A bootstrap address may belong to a
// dead host without the metadata saying so, so the request also goes to another address every
// `SLOW_RESPONSE_MS`.
import type { Clock, Timer } from '@tidemark/core';
import { SLOW_RESPONSE_MS } from '../connection/connections.ts';

export interface BrokerChoice {
  /** The address of any broker. Rotates with each call. */
  anyAddress(): string;
  /** The address does not respond, so `anyAddress` prefers others for some time. */
  avoid(address: string): void;
}

interface AnyBrokerRequest<T> {
  readonly clock: Clock;
  readonly brokers: BrokerChoice;
  /** The address to ask first. Default: `brokers.anyAddress()`. */
  readonly first?: string;
  /** Addresses to try when `brokers` offers an address that has already been asked. */
  readonly fallbacks?: readonly string[];
  readonly signal?: AbortSignal | undefined;
  /**
   * Whether a response ends the call at once. Any other response is returned only if no other request is
   * still in flight. Default: all responses are final.
   */
  readonly isFinal?: (response: T) => boolean;
}

/**
 * Resolves with the first final response. Requests to slow brokers stay in flight while further brokers are
 * asked, and an error ends the call only if no other request is in flight.
 */
export function askAnyBroker<T>(
  {
    clock,
    brokers,
    first = brokers.anyAddress(),
    fallbacks = [],
    signal,
    isFinal = () => true,
  }: AnyBrokerRequest<T>,
  send: (address: string, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const rest = new AbortController();
  const ended = signal === undefined ? rest.signal : AbortSignal.any([signal, rest.signal]);
  const requested = new Set<string>();
  let open = 0;
  let late: Timer | undefined;
  return new Promise((resolve) => {
    const askNext = (): void => {
      const next = [brokers.anyAddress(), ...fallbacks].find((each) => !requested.has(each));
      if (next !== undefined) ask(next);
    };
    const ask = (address: string): void => {
      requested.add(address);
      open += 1;
      late?.cancel();
      late = clock.setTimer(SLOW_RESPONSE_MS, () => {
        brokers.avoid(address);
        askNext();
      });
      const sent = send(address, ended);
      const settled = (isDecisive: boolean): void => {
        open -= 1;
        if (open > 0 && !isDecisive) return;
        late?.cancel();
        resolve(sent);
        if (open > 0) rest.abort();
      };
      sent.then(
        (response) => settled(isFinal(response)),
        () => {
          // A slow broker keeps the call open, so the caller cannot turn to the next address itself.
          if (open > 1 && !ended.aborted) askNext();
          settled(false);
        },
      );
    };
    ask(first);
  });
}
