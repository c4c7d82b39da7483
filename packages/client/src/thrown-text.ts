// Describes what the application has thrown or passed as a reason. JavaScript can throw anything, and the message of an error need not be text.
import { inspect } from 'node:util';

/** The message of an error, otherwise the value as text. Never throws. */
export function thrownText(thrown: unknown): string {
  try {
    const value: unknown = thrown instanceof Error ? thrown.message : thrown;
    return typeof value === 'string' ? value : inspect(value, { breakLength: Infinity });
  } catch {
    return 'an error that cannot be converted to text';
  }
}
