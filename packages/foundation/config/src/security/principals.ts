// Principals in Kafka's format, `User:<name>`. Lists are separated by semicolons, because certificate
// subjects contain commas.

/** The principal of unauthenticated clients. */
export const ANONYMOUS = 'User:ANONYMOUS';

export const userPrincipal = (name: string): string => `User:${name}`;

/** Splits a list of principals and ignores empty items. */
export function parsePrincipals(text: string): readonly string[] {
  return text
    .split(';')
    .map((member) => member.trim())
    .filter((member) => member !== '');
}

/** Whether a pattern matches the principal. A `*` at the end of a pattern matches any suffix. */
export function matchesPrincipal(patterns: readonly string[], principal: string): boolean {
  return patterns.some((pattern) =>
    pattern.endsWith('*') ? principal.startsWith(pattern.slice(0, -1)) : principal === pattern,
  );
}

export function checkPrincipals(text: string): { cause: string; remedy: string } | undefined {
  const alien = parsePrincipals(text).find((member) => !/^User:.+$/.test(member));
  return alien === undefined
    ? undefined
    : {
        cause: `${JSON.stringify(alien)} is not a principal`,
        remedy: 'Use User:NAME[;User:NAME...], for example User:CN=node-1,O=Example;User:admin.',
      };
}

export function checkPrincipalPatterns(text: string): { cause: string; remedy: string } | undefined {
  const everybody = parsePrincipals(text).find((member) => /^User:\*?$/.test(member));
  if (everybody === undefined) return checkPrincipals(text);
  return {
    cause: `${JSON.stringify(everybody)} matches every principal`,
    remedy: 'Use the common prefix of the node names, for example User:CN=node-*.',
  };
}
