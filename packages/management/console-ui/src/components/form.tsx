// Labeled form fields.

import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';

interface FieldProps<Value> {
  label: string;
  value: Value;
  onChange: (value: Value) => void;
  hint?: ComponentChildren;
}

function Field({
  label,
  hint,
  children,
}: {
  label: string;
  hint: ComponentChildren;
  children: (attributes: object) => ComponentChildren;
}) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {children({ id, 'aria-describedby': hint ? `${id}-hint` : undefined })}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

interface TextFieldProps extends FieldProps<string> {
  type?: 'text' | 'password' | 'number' | 'datetime-local' | 'search';
  /** Makes it a text area. */
  rows?: number;
  required?: boolean;
  disabled?: boolean;
  placeholder?: string;
  autocomplete?: string;
}

export function TextField({ label, hint, onChange, ...rest }: TextFieldProps) {
  const onInput = (event: Event): void => onChange((event.currentTarget as HTMLInputElement).value);
  const own: object = { autocomplete: 'off', spellcheck: false, onInput, ...rest };
  return (
    <Field label={label} hint={hint}>
      {(labeled) =>
        rest.rows === undefined ? <input {...labeled} {...own} /> : <textarea {...labeled} {...own} />
      }
    </Field>
  );
}

/** `options` has the text for each value. */
export function SelectField<Value extends string>({
  label,
  hint,
  value,
  onChange,
  options,
}: FieldProps<Value> & { options: readonly (readonly [Value, string])[] }) {
  return (
    <Field label={label} hint={hint}>
      {(labeled) => (
        <select {...labeled} value={value} onChange={(event) => onChange(event.currentTarget.value as Value)}>
          {options.map(([each, text]) => (
            <option key={each} value={each}>
              {text}
            </option>
          ))}
        </select>
      )}
    </Field>
  );
}

export function Checkbox({ label, value, onChange }: Omit<FieldProps<boolean>, 'hint'>) {
  return (
    <label class="checkbox">
      <input type="checkbox" checked={value} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}
