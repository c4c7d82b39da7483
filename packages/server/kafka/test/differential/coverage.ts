// Finds what the schemas declare and no sequence tests.

import { sentValue } from './generate.ts';
import { apis, pathsOf, versionsOf, type Sequence } from './sequence.ts';

export interface Coverage {
  readonly versions: number;
  /** Each field counts once for each version that has it. */
  readonly fields: number;
  /** Versions that are never tested, and fields that are tested with fewer than two values in a version. */
  readonly gaps: readonly string[];
}

export function coverageOf(sequences: readonly Sequence[]): Coverage {
  const tested = sequences.map(({ steps, tested: at }) => steps[at]!);
  const gaps: string[] = [];
  let [versions, fields] = [0, 0];
  for (const api of apis.values()) {
    for (const version of versionsOf(api)) {
      const requests = tested.filter((each) => each.api === api.name && each.version === version);
      versions++;
      if (requests.length === 0) gaps.push(`${api.name} v${version}`);
      for (const [path, field] of pathsOf(api.request.field, version)) {
        const values = new Set(
          requests.map(({ request }) => JSON.stringify(sentValue(request, path, field))),
        );
        values.delete(undefined as never);
        fields++;
        if (values.size < 2) gaps.push(`${api.name} v${version} ${path}`);
      }
    }
  }
  return { versions, fields, gaps };
}
