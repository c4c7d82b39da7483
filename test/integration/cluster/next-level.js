// For `node --import`: the process supports one more level of `metadata.version`, like a future version.
import { Buffer } from 'node:buffer';
import { register } from 'node:module';

/** @type {import('node:module').LoadHook} */
const load = async (url, context, next) => {
  const loaded = await next(url, context);
  if (!url.endsWith('/core/dist/metadata-version.js')) return loaded;
  const source = Buffer.from(/** @type {Uint8Array} */ (loaded.source)).toString();
  return { ...loaded, source: source.replace(/\bMETADATA_VERSION_LEVEL = /, '$&1 + ') };
};

register(`data:text/javascript,${encodeURIComponent(`export const load = ${load.toString()}`)}`);
