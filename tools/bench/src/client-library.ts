// Loads `@tidemark/client` of this build or of another one.
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as client from '@tidemark/client';

export type ClientLibrary = typeof client;

/** `checkout` is built. Undefined means this one. */
export async function clientOf(checkout: string | undefined): Promise<ClientLibrary> {
  if (checkout === undefined) return import('@tidemark/client');
  return (await import(
    pathToFileURL(resolve(checkout, 'packages/client/dist/index.js')).href
  )) as ClientLibrary;
}
