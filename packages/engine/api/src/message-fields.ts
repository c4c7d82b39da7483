// Names of the fields of requests and responses, checked by the compiler, and access to a field by such a
// name. TypeScript cannot derive the type of a field from a filtered key of a generic message, so the
// functions here assert what the types of the names guarantee.

import type { ResponseError } from '@tidemark/messages';

/** The names of the fields of `Message` whose values have the type `Value`. */
export type FieldOf<Message, Value> = keyof Message &
  { [Key in keyof Message]-?: Message[Key] extends Value ? Key : never }[keyof Message];

/** The names of the fields that are lists of messages. */
export type ListField<Message> = FieldOf<Message, readonly object[] | undefined>;

type ElementOf<List> = List extends readonly (infer Element)[] ? Element : never;

/** An element of a `ListField`. */
export type ListItem<Message> = ElementOf<Message[ListField<Message>]>;

/** `'error'` if an error alone is a valid `Message`. */
export type ErrorField<Message> = keyof Message &
  ({ error: ResponseError } extends Message ? 'error' : never);

/** The names of the lists whose elements can be errors, and that alone are a valid `Message`. */
export type ResultsField<Message> = ListField<Message> &
  {
    [Key in keyof Message]-?: 'error' extends ErrorField<ElementOf<Message[Key]>>
      ? Pick<Message, Key> extends Message
        ? Key
        : never
      : never;
  }[keyof Message];

export const fieldOf = <Message, Value>(message: Message, field: FieldOf<Message, Value>): Value =>
  message[field] as Value;

/** An omitted list is empty. */
export const listOf = <Message>(message: Message, field: ListField<Message>): readonly ListItem<Message>[] =>
  (message[field] ?? []) as readonly ListItem<Message>[];

export const outcomeError = <Message>(message: Message, field: ErrorField<Message>) =>
  message[field] as Partial<ResponseError> | null | undefined;

export const errorResponse = <Response>(field: ErrorField<Response>, error: ResponseError): Response =>
  ({ [field]: error }) as Response;

export const resultsResponse = <Response>(
  field: ResultsField<Response>,
  results: readonly { readonly error: ResponseError }[],
): Response => ({ [field]: results }) as Response;
