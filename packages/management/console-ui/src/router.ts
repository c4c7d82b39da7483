// The address of a view is `#/PAGE?PARAMETERS`. Everything that selects what a page shows belongs there, so
// that links can be shared.

import { useLayoutEffect, useState } from 'preact/hooks';

export type Parameters = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

export interface Route {
  readonly page: string;
  readonly parameters: URLSearchParams;
}

/** Leaves out undefined values. */
export function queryString(parameters: Parameters): string {
  const pairs = Object.entries(parameters).flatMap(([name, value]) =>
    [value ?? []].flat().map((each) => [name, String(each)]),
  );
  return pairs.length === 0 ? '' : `?${new URLSearchParams(pairs).toString()}`;
}

export const href = (page: string, parameters: Parameters = {}): string =>
  `#/${page}${queryString(parameters)}`;

/** The whole application renders again when it changes. */
export function currentRoute(): Route {
  const [, page = '', search] = /^#?\/?([^?]*)(.*)/.exec(location.hash)!;
  return { page: page || 'overview', parameters: new URLSearchParams(search) };
}

export const parameter = (name: string): string | undefined =>
  currentRoute().parameters.get(name) ?? undefined;

/** The current view with other parameters. */
export function hrefWith(changes: Parameters): string {
  const { page, parameters } = currentRoute();
  return href(page, { ...Object.fromEntries(parameters), ...changes });
}

export function useRoute(): Route {
  const [, setHash] = useState(location.hash);
  useLayoutEffect(() => {
    const update = (): void => setHash(location.hash);
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  return currentRoute();
}
