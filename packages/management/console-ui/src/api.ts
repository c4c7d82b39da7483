// Calls the JSON API with relative URLs, so that the console works under any path.

import type { ApiError, ConsoleApi } from '@tidemark/console';
import { useEffect, useState } from 'preact/hooks';
import { queryString, type Parameters } from './router.ts';

type PathOf<Kind> = {
  [Path in keyof ConsoleApi]: ConsoleApi[Path]['kind'] extends Kind ? Path : never;
}[keyof ConsoleApi];
export type Input<Path extends keyof ConsoleApi> = ConsoleApi[Path]['input'];
export type Output<Path extends keyof ConsoleApi> = ConsoleApi[Path]['output'];

const REFRESH_MS = 5_000;
/** Longer than the time limit of the server. */
const TIMEOUT_MS = 35_000;
const NO_RESPONSE =
  'The node of this console does not respond. If it is down, open the console of another node.';

/** `changed`: an action has ended. `logout`: the session has. */
export const apiEvents = new EventTarget();

class RequestError extends Error {
  readonly detail: ApiError;

  constructor(detail: ApiError) {
    super(detail.message);
    this.detail = detail;
  }
}

/** Other errors come from the validation of a form. */
export const errorOf = (thrown: unknown): ApiError =>
  thrown instanceof RequestError
    ? thrown.detail
    : { code: '', message: thrown instanceof Error ? thrown.message : String(thrown) };

export async function request<Result>(
  method: string,
  url: string,
  body?: unknown,
  signal?: AbortSignal,
): Promise<Result> {
  const content = body !== undefined && {
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
  const signals = [AbortSignal.timeout(TIMEOUT_MS), ...(signal ? [signal] : [])];
  const response = await fetch(`api/${url}`, { method, signal: AbortSignal.any(signals), ...content }).catch(
    () => undefined,
  );
  // The error page of a proxy is not JSON.
  const result = (await response?.json().catch(() => undefined)) as { error?: ApiError } | undefined;
  if (response?.ok === true && result !== undefined) return result as Result;
  const error = result?.error ?? { code: 'NETWORK_EXCEPTION', message: NO_RESPONSE };
  if (error.code === 'LOGIN_REQUIRED') apiEvents.dispatchEvent(new Event('logout'));
  throw new RequestError(error);
}

const urlOf = (path: string, input: unknown): string => path + queryString(input as Parameters);

export const get = <Path extends PathOf<'query'>>(
  path: Path,
  input: Input<Path>,
  signal?: AbortSignal,
): Promise<Output<Path>> => request('GET', urlOf(path, input), undefined, signal);

export const downloadUrl = <Path extends PathOf<'download'>>(path: Path, input: Input<Path>): string =>
  `api/${urlOf(path, input)}`;

/** All queries are repeated afterwards. */
export const post = <Path extends PathOf<'action'>>(path: Path, input: Input<Path>): Promise<Output<Path>> =>
  request<Output<Path>>('POST', path, input).finally(() => apiEvents.dispatchEvent(new Event('changed')));

/** Has neither field before the first response, and both if a refresh has failed. */
export interface Query<Data> {
  readonly data?: Data | undefined;
  readonly error?: ApiError | undefined;
}

/**
 * Repeats a query while the tab is visible, and after each action. `refreshMs` can be Infinity, or a function
 * that is the same in each render. Without `input`, it waits.
 */
export function useQuery<Path extends PathOf<'query'>>(
  path: Path,
  input: Input<Path> | undefined,
  refreshMs: number | ((data: Output<Path> | undefined) => number) = REFRESH_MS,
): Query<Output<Path>> {
  const url = input && urlOf(path, input);
  const [state, setState] = useState<Query<Output<Path>> & { readonly url?: string }>({});
  useEffect(() => {
    if (url === undefined) return undefined;
    let running: AbortController | undefined;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const stop = (): void => {
      running?.abort();
      clearTimeout(timer);
    };
    const load = async (): Promise<void> => {
      stop();
      const { signal } = (running = new AbortController());
      const startedMs = performance.now();
      const outcome = await request<Output<Path>>('GET', url, undefined, signal).then(
        (data) => ({ data }),
        (thrown: unknown) => ({ error: errorOf(thrown) }),
      );
      if (signal.aborted) return;
      setState((before) => ({ url, data: before.url === url ? before.data : undefined, ...outcome }));
      const pauseMs =
        typeof refreshMs === 'number' ? refreshMs : refreshMs('data' in outcome ? outcome.data : undefined);
      // A busy cluster gets fewer queries.
      if (pauseMs < Infinity) timer = setTimeout(refresh, Math.max(pauseMs, performance.now() - startedMs));
    };
    const refresh = (): void => {
      if (!document.hidden) void load();
    };
    void load();
    apiEvents.addEventListener('changed', refresh);
    if (refreshMs !== Infinity) document.addEventListener('visibilitychange', refresh);
    return () => {
      stop();
      apiEvents.removeEventListener('changed', refresh);
      document.removeEventListener('visibilitychange', refresh);
    };
  }, [url, refreshMs]);
  return state.url === url ? state : {};
}
