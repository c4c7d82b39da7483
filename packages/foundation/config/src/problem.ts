// Describes configuration errors: the setting, its value and source, the cause and the remedy. All errors are
// reported together, so that users can fix them at once.

export interface ConfigSource {
  readonly kind:
    | 'default'
    | 'file'
    | 'environment'
    | 'flag'
    | 'option'
    | 'dynamic-default'
    | 'dynamic-broker'
    | 'dynamic-topic'
    | 'dynamic-group';
  /**
   * A description for messages, such as `server.properties:12`, `environment variable TIDEMARK_NODE_ID` or
   * `flag --node.id`.
   */
  readonly where: string;
}

export interface ConfigProblem {
  readonly name: string;
  /** Redacted if the setting is sensitive. Undefined if the problem is not a single value. */
  readonly value: string | undefined;
  readonly source: ConfigSource | undefined;
  readonly cause: string;
  readonly remedy: string;
}

export const REDACTED = '[hidden]';

/**
 * Returns one line, such as `log.segment.bytes = "12" (server.properties:3): is below the minimum of 1048576.
 * Use ...`.
 */
export function describeConfigProblem(problem: ConfigProblem): string {
  const value = problem.value === undefined ? '' : ` = ${JSON.stringify(problem.value)}`;
  const where = problem.source === undefined ? '' : ` (${problem.source.where})`;
  return `${problem.name}${value}${where}: ${problem.cause}. ${problem.remedy}`;
}

/** Returns one line for each problem. */
export function describeProblems(problems: readonly ConfigProblem[]): string {
  return problems.map(describeConfigProblem).join('\n');
}

/**
 * Returns the known name with the smallest edit distance to a misspelled one, such as `retention.ms` for
 * `retention.msec`. The distance can be up to a third of the length of `wrong`.
 */
export function nearestName(wrong: string, known: Iterable<string>): string | undefined {
  let best: string | undefined;
  let bestDistance = Math.max(2, Math.floor(wrong.length / 3)) + 1;
  const normal = wrong.toLowerCase().replaceAll(/[_-]/g, '.');
  for (const name of known) {
    const distance = editDistance(normal, name.toLowerCase(), bestDistance);
    if (distance < bestDistance) {
      best = name;
      bestDistance = distance;
    }
  }
  return best;
}

/** Returns the Levenshtein distance, or `limit` if the distance is not smaller. */
export function editDistance(a: string, b: string, limit: number): number {
  if (Math.abs(a.length - b.length) >= limit) return limit;
  let previous = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i++) {
    const current = [i];
    let smallest = i;
    for (let j = 1; j <= b.length; j++) {
      const substitution = previous[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      const distance = Math.min(substitution, previous[j]! + 1, current[j - 1]! + 1);
      current.push(distance);
      smallest = Math.min(smallest, distance);
    }
    if (smallest >= limit) return limit;
    previous = current;
  }
  return Math.min(previous[b.length]!, limit);
}
