// Maps the subjects of certificates to principal names, as configured in `ssl.principal.mapping.rules`
// (KIP-371). A rule is `DEFAULT`, which uses the subject unchanged, or `RULE:pattern/replacement/` with an
// optional L or U to convert the name to lower or upper case. The pattern must match the entire subject. `$1`
// in the replacement is its first group. Slashes are escaped as `\/`.

interface MappingRule {
  /** Undefined for DEFAULT. */
  readonly pattern: RegExp | undefined;
  readonly replacement: string;
  readonly letters: '' | 'L' | 'U';
}

const RULE = /\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,|$)/y;

/** Longer subjects are not mapped, which limits the cost of matching. */
const MAX_SUBJECT = 1024;

function parseRules(text: string): readonly MappingRule[] | string {
  const rules: MappingRule[] = [];
  RULE.lastIndex = 0;
  const trimmed = text.trim();
  while (RULE.lastIndex < trimmed.length) {
    const at = RULE.lastIndex;
    const match = RULE.exec(trimmed);
    if (match === null) return `${JSON.stringify(trimmed.slice(at))} is not a valid rule`;
    if (match[1] !== undefined) {
      rules.push({ pattern: undefined, replacement: '', letters: '' });
      continue;
    }
    try {
      rules.push({
        pattern: new RegExp(`^(?:${match[2]!.replaceAll('\\/', '/')})$`, 'u'),
        replacement: match[3]!.replaceAll('\\/', '/'),
        letters: match[4] as '' | 'L' | 'U',
      });
    } catch (cause) {
      return `${JSON.stringify(match[2])} is not a valid pattern: ${cause instanceof Error ? cause.message : String(cause)}`;
    }
  }
  return rules;
}

export function checkMappingRules(text: string): { cause: string; remedy: string } | undefined {
  const rules = parseRules(text);
  if (typeof rules !== 'string') return undefined;
  return { cause: rules, remedy: 'Use rules such as RULE:^CN=([^,]+),.*$/$1/L,DEFAULT.' };
}

export class PrincipalMapper {
  readonly #rules: readonly MappingRule[];

  /** `text` must be valid according to `checkMappingRules`. */
  constructor(text: string) {
    const rules = parseRules(text);
    if (typeof rules === 'string') throw new RangeError(rules);
    this.#rules = rules;
  }

  /** Returns undefined if no rule matches. `subject` has the format of RFC 2253. */
  nameOf(subject: string): string | undefined {
    if (subject.length > MAX_SUBJECT) return undefined;
    for (const { pattern, replacement, letters } of this.#rules) {
      if (pattern === undefined) return subject;
      if (!pattern.test(subject)) continue;
      const name = subject.replace(pattern, replacement);
      return letters === 'L' ? name.toLowerCase() : letters === 'U' ? name.toUpperCase() : name;
    }
    return undefined;
  }
}
