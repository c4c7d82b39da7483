// Generates sequences from scenarios and the message schemas. A scenario has a usual request. It is sent in
// every version, and then with one field at a time set to a boundary value.

import type { FieldDescription } from '@tidemark/codec';
import { boundaryValues } from './boundary-values.ts';
import {
  apis,
  isList,
  isStruct,
  mapMessage,
  pathsOf,
  versionsOf,
  type AnyApi,
  type Json,
  type Phase,
  type Sender,
  type Sequence,
  type Step,
  type Struct,
} from './sequence.ts';

/** New values by path. A path leads through the first element of each list. */
export type Changes = Readonly<Record<string, unknown>>;

export interface Scenario {
  readonly api: string;
  readonly name: string;
  /** Default: `isolated`. */
  readonly phase?: Phase;
  readonly sender?: Sender;
  /** The first and last version. Default: all. */
  readonly versions?: readonly [number, number];
  readonly before?: readonly Step[];
  /** With the fields of all versions. */
  readonly request: object;
  readonly after?: readonly Step[];
  /**
   * Varies only the fields whose paths match. Default: all, and the request is also sent without permissions.
   */
  readonly varies?: RegExp;
  /** Values by path, instead of the usual boundary values. */
  readonly values?: Readonly<Record<string, readonly unknown[]>>;
  /** Further inputs by name. They are sent in every version that has one of their fields. */
  readonly inputs?: Readonly<Record<string, Changes>>;
}

/** For `varies`. */
export const NOTHING = /^$/;

function valueAt(value: Json | undefined, path: readonly string[]): Json | undefined {
  if (path.length === 0) return value;
  if (isList(value)) return valueAt(value[0], path);
  return isStruct(value) ? valueAt(value[path[0]!], path.slice(1)) : undefined;
}

/**
 * The value of a field in a request, which is its default if it is omitted. Undefined if the struct that has
 * the field is not sent.
 */
export function sentValue(request: Struct, path: string, field: FieldDescription): Json | undefined {
  const names = path.split('.');
  const around = valueAt(request, names.slice(0, -1));
  const parent = isList(around) ? around[0] : around;
  if (!isStruct(parent)) return undefined;
  const value = parent[names.at(-1)!];
  return value === undefined ? (field.absent as Json) : value;
}

function withValue(value: Json | undefined, [name, ...rest]: readonly string[], changed: Json): Json {
  if (name === undefined) return changed;
  if (isList(value))
    return value.map((each, at) => (at === 0 ? withValue(each, [name, ...rest], changed) : each));
  const struct = isStruct(value) ? value : {};
  return { ...struct, [name]: withValue(struct[name], rest, changed) };
}

export const withChanges = (request: object, changes: Changes): Struct =>
  Object.entries(changes).reduce(
    (result, [path, value]) => withValue(result, path.split('.'), value as Json) as Struct,
    request as Struct,
  );

const inVersion = ({ request: { field } }: AnyApi, version: number, request: object): Struct =>
  mapMessage(field, version, request, (value) => value) as Struct;

/** A step with the fields that its version has. */
export const step = (api: string, version: number, request: object, repeatWhile?: RegExp): Step => ({
  api,
  version,
  request: inVersion(apis.get(api)!, version, request),
  ...(repeatWhile && { repeatWhile: repeatWhile.source }),
});

/**
 * Sequences with state of their own are slow. So they have all values of a field only in its first and last
 * version, and take turns in the versions between.
 */
function fieldInputs(scenario: Scenario, api: AnyApi, version: number, versions: readonly number[]) {
  const usual = inVersion(api, version, scenario.request);
  return pathsOf(api.request.field, version).flatMap(([path, field]): [string, Changes][] => {
    const current = sentValue(usual, path, field);
    if (current === undefined || scenario.varies?.test(path) === false) return [];
    const given = scenario.values?.[path]?.map((value) => [JSON.stringify(value), value as Json] as const);
    const values = (given ?? boundaryValues(path.split('.').at(-1)!, field, version, current)).filter(
      ([, value]) => JSON.stringify(value) !== JSON.stringify(current),
    );
    const { since, until } = field.rules;
    const isEdge = version === Math.max(since, versions[0]!) || version === Math.min(until, versions.at(-1)!);
    return values
      .filter((_, at) => isEdge || scenario.phase === 'reading' || at === version % values.length)
      .map(([label, value]) => [`${path}=${label}`, { [path]: value }]);
  });
}

/** The empty group ID is valid in some requests, and the same for all sequences. */
const usesEmptyGroup = (input: string): boolean => /(groupId|groupsNames)=\[?""/.test(input);

export function sequencesOf(scenario: Scenario): Sequence[] {
  const { before = [], after = [], phase = 'isolated', versions: [first, last] = [0, Infinity] } = scenario;
  const api = apis.get(scenario.api)!;
  const versions = versionsOf(api).filter((version) => first <= version && version <= last);
  return versions.flatMap((version) => {
    const paths = new Set(pathsOf(api.request.field, version).map(([path]) => path));
    const sequence = (input: string, changes: Changes, sender = scenario.sender): Sequence => ({
      scenario: `${api.name}/${scenario.name}`,
      input,
      phase: phase === 'isolated' && usesEmptyGroup(input) ? 'serial' : phase,
      steps: [
        ...before,
        { ...step(api.name, version, withChanges(scenario.request, changes)), ...(sender && { sender }) },
        ...after,
      ],
      tested: before.length,
    });
    const named = Object.entries(scenario.inputs ?? {}).filter(([, changes]) =>
      Object.keys(changes).some((path) => paths.has(path)),
    );
    const inputs = [...named, ...fieldInputs(scenario, api, version, versions)];
    return [
      sequence('usual', {}),
      ...(scenario.varies === undefined && scenario.sender === undefined
        ? [sequence('denied', {}, 'guest')]
        : []),
      ...inputs.map(([input, changes]) => sequence(input, changes)),
    ];
  });
}
