// Calls the serializers of the application, which may throw anything.
import { TidemarkError } from '@tidemark/core';
import { errorMessageOf } from '../handler-outcome.ts';
import type { Serializer } from '../serializers.ts';

export function serializeOrThrow<T>(
  serializer: Serializer<T>,
  data: T | null | undefined,
  topic: string,
  part: 'key' | 'value',
): Uint8Array | null {
  if (data === undefined || data === null) return null;
  const bytes = serializer(data, topic);
  // JavaScript callers may pass anything, and the default serializer returns every value other than a string
  // unchanged.
  if (ArrayBuffer.isView(bytes)) return bytes;
  const text = `the ${part} is of type ${typeof bytes}, not text or bytes; set \`${part}Serializer\`, for example to jsonSerializer`;
  throw new TypeError(text);
}

export function serializationError(topic: string, cause: unknown): TidemarkError {
  const why = errorMessageOf(cause);
  const text = `a record for topic "${topic}" cannot be serialized: ${why}`;
  return new TidemarkError('INVALID_RECORD', text, { cause });
}
