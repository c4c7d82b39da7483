// Form fields for optional limits. Only edited fields count as changes, so that a form never undoes the
// change of another user.

import { useState } from 'preact/hooks';
import { TextField } from './form.tsx';

export interface Limit {
  readonly name: string;
  readonly label: string;
  readonly isSize?: boolean;
}

/** Unlike a size in a table, it is not rounded. */
function exactSize(bytes: number): string {
  const units = { TiB: 2 ** 40, GiB: 2 ** 30, GB: 1e9, MiB: 2 ** 20, MB: 1e6, KiB: 2 ** 10 };
  const [unit, size] = Object.entries(units).find(([, each]) => bytes % each === 0) ?? ['', 1];
  return `${bytes / size}${unit}`;
}

/** In `changes`, null removes a limit. */
export function useLimitFields(
  limits: readonly Limit[],
  current: Readonly<Record<string, number | undefined>> = {},
) {
  const [edited, setEdited] = useState<Readonly<Record<string, string>>>({});
  const stored = ({ name, isSize }: Limit): string =>
    current[name] === undefined ? '' : (isSize ? exactSize : String)(current[name]);
  const shown = (limit: Limit): string => edited[limit.name] ?? stored(limit);
  const changed = limits.filter((limit) => shown(limit).trim() !== stored(limit));
  return {
    changes: Object.fromEntries(changed.map((limit) => [limit.name, shown(limit).trim() || null])),
    fields: (
      <div class="field-pairs">
        {limits.map((limit) => (
          <TextField
            key={limit.name}
            label={limit.label}
            placeholder={limit.isSize ? 'No limit, or a size such as 5MiB' : 'No limit'}
            value={shown(limit)}
            onChange={(text) => setEdited((before) => ({ ...before, [limit.name]: text }))}
          />
        ))}
      </div>
    ),
  };
}
