// Every API that the listener offers. `make generate` finds the handlers in this folder.

import * as declared from '../generated/handlers.ts';
import type { Handler } from '../server/handler.ts';
import { apiVersionsHandler } from './api-versions.ts';

/** In the order in which ApiVersions lists them. */
const all: readonly Handler[] = [...Object.values(declared), apiVersionsHandler(() => all)].sort(
  (one, other) => one.api.key - other.api.key,
);

/** Handlers by API key. */
export const handlers: ReadonlyMap<number, Handler> = new Map(
  all.map((handler) => [handler.api.key, handler]),
);
