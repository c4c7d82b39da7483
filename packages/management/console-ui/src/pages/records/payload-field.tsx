// Edits the bytes of a key, a value or a header as text or hex. What the user does not change keeps its
// bytes.

import { SelectField, TextField } from '../../components/form.tsx';
import { formatBytes } from '../../format.ts';
import { fromBase64, fromHex, toBase64, toHex, toText } from '../../payload-text.ts';

export interface Draft {
  /** `kept`: too large to edit. Its text is base64. */
  readonly format: 'text' | 'hex' | 'null' | 'kept';
  readonly text: string;
}

const MAX_EDITED_BYTES = 64 * 1024;
const FORMATS = [
  ['text', 'Text'],
  ['hex', 'Hex'],
  ['null', 'Null'],
] as const;

export function draftOf(base64: string | null): Draft {
  if (base64 === null) return { format: 'null', text: '' };
  const bytes = fromBase64(base64);
  if (bytes.length > MAX_EDITED_BYTES) return { format: 'kept', text: base64 };
  const text = toText(bytes);
  // A text area would remove carriage returns.
  return text === undefined || text.includes('\r')
    ? { format: 'hex', text: toHex(bytes) }
    : { format: 'text', text };
}

export const isValid = ({ format, text }: Draft): boolean => format !== 'hex' || fromHex(text) !== undefined;

/** Empty unless it `isValid`. */
export function base64Of({ format, text }: Draft): string | null {
  if (format === 'null') return null;
  if (format === 'kept') return text;
  return toBase64(format === 'hex' ? (fromHex(text) ?? new Uint8Array()) : new TextEncoder().encode(text));
}

export function PayloadField({
  label,
  rows = 1,
  draft,
  onChange,
}: {
  label: string;
  rows?: number;
  draft: Draft;
  onChange: (draft: Draft) => void;
}) {
  const { format, text } = draft;
  if (format === 'kept')
    return (
      <div class="heading">
        <span>
          <strong>{label}</strong>: {formatBytes(0.75 * text.length)}, too large to edit. It is sent
          unchanged.
        </span>
        <button type="button" class="small" onClick={() => onChange(draftOf(''))}>
          Replace
        </button>
      </div>
    );
  const asText = format === 'hex' ? draftOf(base64Of(draft)) : ({ format: 'text', text } as const);
  const convert = (to: Draft['format']): Draft => {
    if (to === 'hex') return { format: to, text: toHex(new TextEncoder().encode(text)) };
    return to === 'null' ? draftOf(null) : asText;
  };
  return (
    <div class="payload-field">
      <TextField
        label={label}
        rows={rows}
        value={text}
        placeholder={format === 'null' ? 'null' : 'empty'}
        hint={!isValid(draft) && <span class="row-error">Use pairs of hex digits, such as 00 ff.</span>}
        onChange={(typed) => onChange({ format: format === 'null' ? 'text' : format, text: typed })}
      />
      <SelectField
        label={`Format of ${label.toLowerCase()}`}
        options={asText.format === 'text' ? FORMATS : FORMATS.slice(1)}
        value={format}
        onChange={(to) => onChange(convert(to))}
      />
    </div>
  );
}
