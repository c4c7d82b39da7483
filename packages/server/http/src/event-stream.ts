// Writes a response as server-sent events (WHATWG HTML, section 9.2).
//
// Contract: the status waits for the first event, so that a permanent error gets its own. A temporary error
// always gets 200, a `retry:` line and an end, because EventSource gives up for good after any other status.

import { randomInt } from 'node:crypto';
import type { TidemarkError } from '@tidemark/core';
import { errorJson, invalidRequest, isTemporary, pushbackMsOf, quoted } from './errors.ts';
import type { Response } from './response.ts';

/** The ID after which nothing follows. It has a character that no token has. */
export const END_ID = 'end.';
/** A client sends the last ID back in a header, and proxies accept 8 KiB for each. */
export const MAX_ID_LENGTH = 8_064;

const TOKEN = /^[\w-]+$/;
/** A client waits for a random time in this range before it reconnects, so that not all return together. */
const RETRY_MS = { min: 250, max: 1_000 };
/** The wait after an error that will not pass. The next request then usually gets that error's status. */
const FAILED_RETRY_MS = 5_000;
/**
 * JSON allows these in a string, and they end no line of an event stream. But common line readers split at
 * them, such as `iter_lines` of httpx and the `readline` of Node 26.
 */
const UNICODE_LINE_BREAKS = /[\u0085\u2028\u2029]/g;
const HEADERS = { 'content-type': 'text/event-stream; charset=utf-8', 'x-accel-buffering': 'no' };

/** Returns the resume token in the ID of an event. Throws INVALID_REQUEST. */
export function tokenOf(id: string): Buffer {
  if (TOKEN.test(id)) return Buffer.from(id, 'base64url');
  throw invalidRequest(`${quoted(id)} is not the id of an event; send the last id unchanged, or none`);
}

/** Returns the ID of an event for a resume token, or undefined if that is empty. */
export const idOf = (token: Uint8Array): string | undefined =>
  token.length === 0 ? undefined : Buffer.from(token).toString('base64url');

const escapeInJson = (character: string): string =>
  `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

export interface ServerEvent {
  /** An event without a name goes to `EventSource.onmessage`. */
  readonly name?: string | undefined;
  /** By default, the event has the ID of the previous one. */
  readonly id?: string | undefined;
  /** The JSON must be on one line. */
  readonly json: string;
}

export class EventStream {
  readonly #response: Response;
  /** Every event repeats it, because some clients forget their last ID after an event without one. */
  #lastId: string | undefined;

  /** `lastId` is the header Last-Event-ID of the request. */
  constructor(response: Response, lastId: unknown) {
    this.#response = response;
    if (typeof lastId === 'string' && TOKEN.test(lastId)) this.#lastId = lastId;
  }

  /** `written` is called when the transport has accepted the event. */
  send(event: ServerEvent, written: () => void): void {
    this.#write(this.#format(event), written);
    // The write can fail. An error with this ID would then make the client resume after the unsent event.
    this.#lastId = event.id ?? this.#lastId;
  }

  /** Sends a comment, which keeps proxies from closing the response. */
  heartbeat(written: () => void): void {
    this.#write(': heartbeat\n', written);
  }

  /** Ends a stream that is complete. A client that returns with this event's ID gets status 204. */
  end(): void {
    this.#write(this.#format({ name: 'end', id: END_ID, json: '{}' }));
    this.#response.end();
  }

  /** Ends the stream with an event for the error. Returns false if the error needs a status instead. */
  fail(error: TidemarkError, mayPass = isTemporary(error)): boolean {
    if (!mayPass && !this.#response.hasBegun) return false;
    const retryMs = mayPass ? pushbackMsOf(error) / 2 + randomInt(RETRY_MS.max) : FAILED_RETRY_MS;
    const event = this.#format({ name: 'error', json: errorJson(error, 'events') });
    if (!this.#response.hasBegun) this.#response.begin(HEADERS);
    this.#response.end(Buffer.from(`retry: ${Math.ceil(retryMs)}\n${event}`));
    return true;
  }

  #format({ name, id = this.#lastId, json }: ServerEvent): string {
    const data = json.replace(UNICODE_LINE_BREAKS, escapeInJson);
    return `${name === undefined ? '' : `event: ${name}\n`}${id === undefined ? '' : `id: ${id}\n`}data: ${data}\n\n`;
  }

  #write(text: string, written?: () => void): void {
    const response = this.#response;
    const retry = response.hasBegun ? '' : `retry: ${randomInt(RETRY_MS.min, RETRY_MS.max)}\n`;
    if (!response.hasBegun) response.begin(HEADERS);
    response.write(Buffer.from(retry + text), written);
  }
}
