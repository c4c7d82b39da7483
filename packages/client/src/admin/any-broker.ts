// Requests that any broker can answer or redirect: NOT_CONTROLLER names the active controller and means that nothing was changed. Reads
// are retried on other brokers after retriable errors. A slow broker does not block a read, because further brokers are asked in
// parallel. A change is sent to a broker that has just answered a read. It is retried only after NOT_CONTROLLER, because its outcome is
// unknown after a broken connection.
import { Backoff, Sleeper } from '@tidemark/async';
import { hostAndPort } from '@tidemark/config';
import { errorTable, TidemarkError, type Timer } from '@tidemark/core';
import { clusterService, type CallDefinition } from '@tidemark/grpc';
import type { ErrorDetailOutput } from '@tidemark/messages';
import { SLOW_ANSWER_MS } from '../connection/connections.ts';
import type { AdminSettings } from '../settings/admin-settings.ts';
import type { Wiring } from '../settings/client-settings.ts';

/** An answer and the broker that sent it. It may carry an error if the time ran out. */
export interface Answered<Answer> {
  readonly address: string;
  readonly answer: Answer;
}

type Mode = 'read' | 'change';

export class AnyBroker {
  readonly #wiring: Wiring;
  readonly #settings: AdminSettings;

  constructor(wiring: Wiring, settings: AdminSettings) {
    this.#wiring = wiring;
    this.#settings = settings;
  }

  /** `timeoutMs` covers the whole call including retries. Default: `default.api.timeout.ms`. */
  async read<Request, Answer>(
    method: CallDefinition<Request, Answer>,
    request: Request,
    timeoutMs?: number,
  ): Promise<Answer> {
    return (await this.#call('read', method, request, timeoutMs)).answer;
  }

  async change<Request, Answer>(method: CallDefinition<Request, Answer>, request: Request): Promise<Answer> {
    return (await this.#call('change', method, request)).answer;
  }

  async #call<Request, Answer>(
    mode: Mode,
    method: CallDefinition<Request, Answer>,
    request: Request,
    totalMs = this.#settings.apiTimeoutMs,
  ): Promise<Answered<Answer>> {
    const { clock, metadata, random } = this.#wiring;
    const startedMs = clock.monotonicMs();
    const deadlineMs = startedMs + totalMs;
    /** The controller's address according to the last answer. */
    let hinted: string | undefined;
    /** The last answer, even if it was an error: it is more useful to the caller than a timeout or a connection error. */
    let told: Answered<Answer> | undefined;
    const sleeper = new Sleeper(clock);
    const backoff = new Backoff(this.#settings.retryBackoff, random);
    for (;;) {
      const address: string = hinted ?? metadata.anyAddress();
      const pauseMs = backoff.next();
      const late = (): boolean => clock.monotonicMs() + pauseMs >= deadlineMs;
      let isChangeSent = false;
      try {
        if (mode === 'change') {
          await this.#reach(address, deadlineMs);
          isChangeSent = true;
        }
        const sentMs = clock.monotonicMs();
        told = await (mode === 'read'
          ? this.#readFrom(address, method, request, deadlineMs)
          : this.#send(mode, address, method, request, deadlineMs));
        const refusal = refusalIn(mode, told.answer);
        if (refusal === undefined || late()) return told;
        // If another attempt timed out, the outcome of the change would be unknown. Return this rejection if an equally slow attempt
        // would miss the deadline.
        const answeredMs = clock.monotonicMs();
        if (mode === 'change' && answeredMs + pauseMs + (answeredMs - sentMs) >= deadlineMs) return told;
        const next = controllerAddress(refusal);
        // Follow the first redirect at once. Pause before further ones, since nodes may disagree about the controller.
        const isNews = next !== undefined && next !== told.address && hinted === undefined;
        hinted = next === told.address ? undefined : next;
        if (isNews) continue;
      } catch (error) {
        if (isChangeSent || !this.#passes(error)) throw error;
        this.#throwUnreachable(startedMs, late());
        if (late()) {
          if (told !== undefined) return told;
          throw error;
        }
        hinted = undefined;
      }
      await sleeper.sleep(pauseMs);
    }
  }

  /**
   * Resolves with the first successful answer. Asks one more address every `SLOW_ANSWER_MS` until then. Errors count only when no request
   * is pending, so that a slow controller takes precedence over another node's NOT_CONTROLLER.
   */
  #readFrom<Request, Answer>(
    first: string,
    method: CallDefinition<Request, Answer>,
    request: Request,
    deadlineMs: number,
  ): Promise<Answered<Answer>> {
    const { clock, metadata } = this.#wiring;
    const rest = new AbortController();
    const asked = new Set<string>();
    let open = 0;
    let late: Timer | undefined;
    return new Promise((resolve) => {
      const end = (outcome: Promise<Answered<Answer>>): void => {
        late?.cancel();
        resolve(outcome);
        rest.abort();
      };
      const ask = (address: string): void => {
        asked.add(address);
        open += 1;
        late = clock.setTimer(SLOW_ANSWER_MS, () => {
          metadata.avoid(address);
          const next = metadata.anyAddress();
          if (!asked.has(next)) ask(next);
        });
        const sent = this.#send('read', address, method, request, deadlineMs, rest.signal);
        sent.then(
          (answered) => {
            open -= 1;
            if (open === 0 || refusalIn('read', answered.answer) === undefined) end(sent);
          },
          () => {
            open -= 1;
            if (open === 0) end(sent);
          },
        );
      };
      ask(first);
    });
  }

  async #send<Request, Answer>(
    mode: Mode,
    address: string,
    method: CallDefinition<Request, Answer>,
    request: Request,
    deadlineMs: number,
    signal?: AbortSignal,
  ): Promise<Answered<Answer>> {
    const leftMs = Math.max(1, deadlineMs - this.#wiring.clock.monotonicMs());
    const timeoutMs = mode === 'read' ? Math.min(this.#settings.requestTimeoutMs, leftMs) : leftMs;
    const answer = await this.#wiring.connections.ask(address, method, request, { timeoutMs, signal });
    return { address, answer };
  }

  /** Throws if the client has never reached a broker and discovered this since the call began. */
  #throwUnreachable(startedMs: number, isLate: boolean): void {
    const { firstContact } = this.#wiring.connections;
    const unreachable =
      firstContact.failureSince(startedMs) ?? (isLate ? firstContact.findingSoFar : undefined);
    if (unreachable !== undefined) throw unreachable;
  }

  /** Rejects unless the broker answers. */
  async #reach(address: string, deadlineMs: number): Promise<void> {
    await this.#send('read', address, clusterService.DescribeCluster, { allowStale: true }, deadlineMs);
  }

  #passes(error: unknown): error is TidemarkError {
    return error instanceof TidemarkError && error.retriable && !this.#wiring.connections.closed;
  }
}

interface MaybeRefused {
  readonly error?: ErrorDetailOutput | null;
  readonly results?: readonly { readonly error?: ErrorDetailOutput | null }[];
}

const NOT_CONTROLLER = errorTable.NOT_CONTROLLER.code;

/** Returns the error if the whole request should be retried: it had no effect, or it was a read. */
function refusalIn(mode: Mode, answer: unknown): ErrorDetailOutput | undefined {
  const { error, results = [] } = answer as MaybeRefused;
  if (error != null) {
    return error.code === NOT_CONTROLLER || (mode === 'read' && error.retriable) ? error : undefined;
  }
  const refused = results.filter((each) => each.error?.code === NOT_CONTROLLER);
  return refused.length === results.length ? (refused[0]?.error ?? undefined) : undefined;
}

function controllerAddress({ controller }: ErrorDetailOutput): string | undefined {
  if (controller === null || controller.host === '' || controller.port === 0) return undefined;
  return hostAndPort(controller.host, controller.port);
}
