// Defines a command: its fields, its response, and the handler. The binary formats are derived from it; see
// controller-command.ts.
//
// A handler changes nothing. It returns the records that make the change when they are replayed, and the
// response to send once they are committed. A command for several topics has a result for each, in request
// order. A rejected topic does not affect the others.

import type { FieldCodecs, FieldsOf } from '@tidemark/codec';
import type { BrokerConfig } from '@tidemark/config';
import type { Failure, Offset, Prng, StateGrowth } from '@tidemark/core';
import type { SessionsView } from '../brokers/broker-sessions.ts';
import type { OptionalFields } from '../frame.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import type { VersionedSchema } from '../metadata-version.ts';

/** The state that a command is based on. */
export interface CommandInput {
  /** Includes all earlier changes, even if they are not committed yet. */
  readonly image: MetadataImage;
  /** The offset of the first record that the handler returns. */
  readonly nextOffset: Offset;
  readonly prng: Prng;
  /** Monotonic time in milliseconds. */
  readonly nowMs: number;
  /**
   * Wall-clock time in ms since the Unix epoch. The clock of a previous controller may have differed from
   * this one.
   */
  readonly wallMs: number;
  readonly sessions: SessionsView;
}

export interface CommandContext extends CommandInput {
  /** The controller's own config: defaults and limits for new topics. */
  readonly config: BrokerConfig;
  /** The highest level of `metadata.version` that this controller supports. */
  readonly highestLevel: number;
  /** The level of `metadata.version` at which a new cluster starts. */
  readonly initialLevel: number;
}

export type CommandResult<R> =
  | { readonly ok: true; readonly records: readonly MetadataRecord[]; readonly response: R }
  | Failure;

export function commandResult<R>(response: R, records: readonly MetadataRecord[] = []): CommandResult<R> {
  return { ok: true, records, response };
}

export interface CommandSchema<
  T extends string,
  F extends FieldCodecs,
  O extends FieldCodecs,
  R extends FieldCodecs,
> extends VersionedSchema<keyof O> {
  readonly type: T;
  /** Must never change or be reused, because nodes of different versions exchange commands. */
  readonly code: number;
  readonly fields: F;
  /**
   * The optional fields of the command. Later versions may append fields here, each with an entry in
   * `fieldFormats`.
   */
  readonly optional?: O;
  readonly response: R;
  /**
   * Must be set if clients can add metadata with this command. The controller then rejects it at the limit
   * for stored state that belongs to this kind of growth.
   */
  readonly growth?: (command: FieldsOf<F> & OptionalFields<O>, image: MetadataImage) => StateGrowth;
  readonly handle: (
    command: FieldsOf<F> & OptionalFields<O>,
    context: CommandContext,
  ) => CommandResult<FieldsOf<R>>;
}

export function defineCommand<
  const T extends string,
  F extends FieldCodecs,
  R extends FieldCodecs,
  // oxlint-disable-next-line typescript/no-generated-empty-object-type -- most commands have no optional fields
  O extends FieldCodecs = Readonly<Record<never, never>>,
>(schema: CommandSchema<T, F, O, R>): CommandSchema<T, F, O, R> {
  return schema;
}

interface Handler {
  readonly type: string;
  readonly handle: (command: never, context: CommandContext) => CommandResult<unknown>;
}
/** The type of a command. */
export type CommandOf<C> = C extends Handler
  ? { readonly type: C['type'] } & Parameters<C['handle']>[0]
  : never;
/** The type of the response to a command. */
export type ResponseOf<C> = C extends Handler
  ? Extract<ReturnType<C['handle']>, { readonly response: unknown }>['response']
  : never;
