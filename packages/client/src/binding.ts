// The public types of bindings, which select the records that a group receives from a topic, and their wire
// format.
import { TidemarkError } from '@tidemark/core';
import type { Binding as WireBinding, BindingOutput } from '@tidemark/messages';

/**
 * Selects records by routing key or headers. A string is a topic pattern, in which `*` stands for one word
 * and `#` for any number of words.
 */
export type Binding = string | TypedBinding;

/** A binding with its type. Keys and patterns have at most 255 bytes. */
export type TypedBinding =
  | { readonly type: 'direct'; readonly key: string }
  | { readonly type: 'topic'; readonly pattern: string }
  | { readonly type: 'fanout' }
  | { readonly type: 'headers'; readonly selector: string };

const PROPERTIES = { direct: 'key', topic: 'pattern', headers: 'selector' } as const;

/** Converts a binding to its wire format. Throws INVALID_REQUEST if the value is not a `Binding`. */
export function toWireBinding(binding: Binding): WireBinding {
  if (typeof binding === 'string') return { type: 'topic', expression: binding };
  // JavaScript callers may pass anything.
  const type = (binding as Partial<TypedBinding> | null | undefined)?.type;
  const expression: unknown = type === 'fanout' ? '' : type && Reflect.get(binding, PROPERTIES[type]);
  if (type !== undefined && typeof expression === 'string') return { type, expression };
  const text = `${JSON.stringify(binding)} is not a binding: use a pattern such as '#', or the type direct with key, topic with pattern, headers with selector, or fanout`;
  throw new TidemarkError('INVALID_REQUEST', text);
}

export function fromWireBinding({ type, expression }: BindingOutput): TypedBinding {
  if (type === 'fanout') return { type };
  return { type, [PROPERTIES[type as keyof typeof PROPERTIES]]: expression } as TypedBinding;
}
