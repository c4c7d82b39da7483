// What a scenario works with. All libraries run it at the same time on one secured broker, each with its own
// proxy, topics and queues.
import type { Tidemark } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import type { Settings } from '../../clients/driver-protocol.ts';
import type { FaultyProxy } from '../../clients/faulty-proxy.ts';
import type { ConnectLibrary, Library } from '../../clients/libraries.ts';
import type { LibraryClient } from '../../clients/library-client.ts';
import { PASSWORD, type ProxiedBroker } from '../../clients/proxied-broker.ts';
import { CHOSEN_LIBRARIES } from './each-library.ts';

/** What the scenes of all scenarios share. */
export interface Stage {
  readonly folder: string;
  readonly broker: ProxiedBroker;
  /** The test's own client and admin client, which no fault affects. */
  readonly tidemark: Tidemark;
  readonly admin: Admin;
  readonly connect: ConnectLibrary;
}

interface Part {
  readonly library: Library;
  /** It exists, and has one partition. Scenarios also use its name for a group or a user. */
  readonly topic: string;
  /** The `topic` of each library's scene. */
  readonly allTopics: readonly string[];
  /** Waits until all libraries have come here or ended, and then runs `action` once. */
  readonly together: (action?: () => Promise<void>) => Promise<void>;
  readonly proxy: FaultyProxy;
  readonly proxyAddress: string;
}

const portOf = (address: string): number => Number(address.split(':').at(-1));

/** The group's offsets can be higher, because the copy of a hedged or repeated send leaves a gap. */
async function countPassedRecords(admin: Admin, group: string): Promise<number> {
  let passed = 0;
  for (const { topic, partition, offset } of await admin.groups.listOffsets(group)) {
    const targets = [0, offset].map((fromOffset) => ({ topic, partition, fromOffset }));
    const [all, rest] = await admin.topics.countRecords(targets);
    if (offset > all!.highWatermark) throw new Error(`${group} has passed the end of ${topic}:${partition}`);
    passed += all!.count - rest!.count;
  }
  return passed;
}

export function createScene(stage: Stage, part: Part) {
  const { broker, admin } = stage;
  const login: Settings = {
    brokers: part.proxyAddress,
    route: [broker.port, portOf(part.proxyAddress)],
    caFile: broker.caFile,
    user: 'ann',
    password: PASSWORD,
  };
  /** Starts a program that connects through the scene's proxy. */
  const open = (settings: Partial<Settings> = {}, library = part.library): LibraryClient =>
    stage.connect(library, { ...login, ...settings });
  let client: LibraryClient | undefined;
  return {
    ...stage,
    ...part,
    open,
    get client(): LibraryClient {
      return (client ??= open());
    },
    /** It does not exist yet. */
    queue: `${part.topic}-jobs`,
    /** Returns the library that is `steps` places after this one, in a circle of the chosen libraries. */
    nextLibrary: (steps = 1): Library =>
      CHOSEN_LIBRARIES[(CHOSEN_LIBRARIES.indexOf(part.library) + steps) % CHOSEN_LIBRARIES.length]!,
    /** Returns the settings with which a program logs in as this user. */
    loginOf: async (user: string) => ({
      user: undefined,
      password: undefined,
      token: await broker.tokenOf(user),
    }),
    createTopic: async (suffix: string, partitions = 1): Promise<string> =>
      (await admin.topics.create({ name: `${part.topic}-${suffix}`, partitions })).name,
    /** Appends the values as JSON. */
    store: (topic: string, values: readonly unknown[], partition = 0) =>
      broker.cli(
        `produce ${topic} -p ${partition}`,
        values.map((value) => JSON.stringify(value)),
      ),
    /** Returns the committed values of a topic, or none if it does not exist yet. */
    stored: async (topic: string): Promise<unknown[]> => {
      if (!(await admin.topics.list()).some(({ name }) => name === topic)) return [];
      return (await broker.values(topic)).map((text): unknown => JSON.parse(text));
    },
    /** Returns the number of records that the group has passed. */
    committed: (group: string): Promise<number> => countPassedRecords(admin, group),
  };
}

export type Scene = ReturnType<typeof createScene>;
