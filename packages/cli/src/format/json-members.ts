// Returns the members of a JSON object in their original order. `JSON.parse` cannot be used where order and
// repeated names matter: it keeps only the last of several equal names and moves numeric names to the front.

/** `text` must be a valid JSON object. Returns the names with the text of their values. */
export function objectMembers(text: string): readonly (readonly [name: string, value: string])[] {
  const members: [string, string][] = [];
  let at = text.indexOf('{') + 1;
  for (;;) {
    at = skip(text, at, ' \t\r\n,');
    if (text[at] === '}') return members;
    const nameEnd = stringEnd(text, at);
    const valueAt = skip(text, nameEnd, ' \t\r\n:');
    const end = valueEnd(text, valueAt);
    members.push([JSON.parse(text.slice(at, nameEnd)) as string, text.slice(valueAt, end)]);
    at = end;
  }
}

function skip(text: string, from: number, characters: string): number {
  let at = from;
  while (characters.includes(text[at]!)) at++;
  return at;
}

/** Returns the position after the string that starts at `from`. */
function stringEnd(text: string, from: number): number {
  let at = from + 1;
  while (text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at + 1;
}

/**
 * Returns the position after the value that starts at `from`: the next comma or bracket on the same level.
 */
function valueEnd(text: string, from: number): number {
  let depth = 0;
  let at = from;
  for (;;) {
    const character = text[at]!;
    if (character === '"') {
      at = stringEnd(text, at);
      continue;
    }
    if (depth === 0 && (character === ',' || character === '}')) return at;
    if (character === '{' || character === '[') depth++;
    else if (character === '}' || character === ']') depth--;
    at++;
  }
}
