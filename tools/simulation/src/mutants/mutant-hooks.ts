// Module hooks that apply the mutant from the environment to its file. See plant.ts.

import type { LoadFnOutput, LoadHook, LoadHookContext } from 'node:module';
import { INVARIANTS_OFF, MUTANT_VARIABLE, applyMutant, type Mutant } from './mutant.ts';

export const load: LoadHook = async (url, context, nextLoad) => withMutant(url, await nextLoad(url, context));

export const loadSync = (
  url: string,
  context: LoadHookContext,
  nextLoad: (url: string, context: LoadHookContext) => LoadFnOutput,
): LoadFnOutput => withMutant(url, nextLoad(url, context));

function withMutant(url: string, loaded: LoadFnOutput): LoadFnOutput {
  const text = process.env[MUTANT_VARIABLE];
  if (text === undefined) return loaded;
  const mutant = JSON.parse(text) as Mutant;
  const changes = mutant.withoutInvariants === true ? [mutant, INVARIANTS_OFF] : [mutant];
  const change = changes.find(({ file }) => url.endsWith(`/${file}`));
  return change === undefined
    ? loaded
    : { ...loaded, source: applyMutant(change, sourceText(loaded.source)) };
}

function sourceText(source: string | ArrayBuffer | NodeJS.TypedArray | undefined): string {
  if (typeof source === 'string') return source;
  return new TextDecoder().decode(source);
}
