// For `node --import other-level.js?LEVEL`: the highest level of `metadata.version` that the process supports
// is LEVEL, like that of an earlier or a future version.
import { Buffer } from 'node:buffer';
import { register } from 'node:module';

/** @type {(level: string) => import('node:module').LoadHook} */
const hook = (level) => async (url, context, next) => {
  const loaded = await next(url, context);
  if (!url.endsWith('/core/dist/metadata-version.js')) return loaded;
  const source = Buffer.from(/** @type {Uint8Array} */ (loaded.source)).toString();
  return { ...loaded, source: source.replace(/(?<=\bMETADATA_VERSION_LEVEL = )\d+/, level) };
};

const level = new URL(import.meta.url).search.slice(1);
register(
  `data:text/javascript,${encodeURIComponent(`export const load = (${hook.toString()})('${level}')`)}`,
);
