import { expect } from 'chai';
import { type NodeId, type Offset, type Term } from '@tidemark/core';
import { encodeVoters, type Entry, type EntryKind, type Role, type Voter } from '@tidemark/raft';
import {
  ClientHistory,
  ClusterChecks,
  ImageChecks,
  type CheckerName,
  type ImageView,
  type KnownTopicState,
  type CommandOutcome,
  type TopicView,
} from '@tidemark/simulation';

const voter = (id: number): Voter => ({
  nodeId: id as NodeId,
  directoryId: Buffer.from(new Uint8Array(16).fill(id)).toString('base64url'),
  endpoint: { host: 'h', port: id },
});
const VOTERS = [1, 2, 3].map(voter);
const term = (value: number): Term => value as Term;
const offset = (value: number): Offset => value as Offset;

function entry(at: number, ofTerm: number, content = 'x', kind: EntryKind = 'data'): Entry {
  // The first 16 bytes are set when the batch is stored, and the checkers ignore them.
  const payload = new Uint8Array(16 + content.length);
  payload.set(new TextEncoder().encode(content), 16);
  return { kind, term: term(ofTerm), baseOffset: offset(at), endOffset: offset(at + 1), payload };
}
const votersEntry = (at: number, ofTerm: number, ...ids: number[]): Entry => ({
  ...entry(at, ofTerm, '', 'voters'),
  payload: encodeVoters(ids.map(voter)),
});

/** A cluster whose events the test provides by hand. `found` is the first violation. */
function watched() {
  const complaints: CheckerName[] = [];
  const checks = new ClusterChecks((checker) => complaints.push(checker), VOTERS);
  const incarnations = new Map<number, number>();
  const replica = (id: number, end = { term: term(0), endOffset: offset(0) }, committed = 0) => {
    const incarnation = (incarnations.get(id) ?? 0) + 1;
    incarnations.set(id, incarnation);
    const observer = checks.observe(voter(id), incarnation);
    observer.started?.(end, offset(committed));
    return {
      role: (role: Role, ofTerm: number) => observer.roleChanged?.(role, term(ofTerm), undefined),
      append: (...entries: Entry[]) => observer.appended?.(entries),
      truncate: (at: number) => observer.truncated?.(offset(at)),
      commit: (at: number) => observer.committed?.(offset(at)),
      install: (ofTerm: number, at: number) =>
        observer.snapshotInstalled?.({ term: term(ofTerm), endOffset: offset(at) }, VOTERS),
    };
  };
  return { checks, replica, complaints };
}

type Expected = ReturnType<typeof watched>;

/** Replica 1 leads in term 1 and has committed `count` entries, which replica 2 has, too. */
function led(reported: Expected, count: number) {
  const [one, two] = [reported.replica(1), reported.replica(2)];
  one.role('leader', 1);
  two.role('follower', 1);
  const entries = Array.from({ length: count }, (_, at) => entry(at, 1));
  one.append(...entries);
  two.append(...entries);
  one.commit(count);
  return { one, two };
}

const scenarios: readonly [what: string, checker: CheckerName, told: (reported: Expected) => void][] = [
  [
    'two leaders in one term',
    'election-safety',
    ({ replica }) => {
      replica(1).role('leader', 3);
      replica(2).role('leader', 3);
    },
  ],
  [
    'a replica that leads again in the same term after a restart',
    'election-safety',
    ({ replica }) => {
      replica(1).role('leader', 3);
      replica(1).role('leader', 3);
    },
  ],
  [
    'a leader that truncates its log',
    'leader-append-only',
    (reported) => {
      const { one } = led(reported, 2);
      one.append(entry(2, 1));
      one.truncate(2);
    },
  ],
  [
    'a follower that truncates entries from the leader of the current term',
    'leader-append-only',
    (reported) => {
      const { two } = led(reported, 2);
      two.append(entry(2, 1));
      two.truncate(2);
    },
  ],
  [
    'a leader that appends an entry of another term',
    'leader-append-only',
    (reported) => led(reported, 2).one.append(entry(2, 2)),
  ],
  [
    'different content at the same term and offset',
    'log-matching',
    (reported) => {
      const { one, two } = led(reported, 2);
      one.append(entry(2, 1, 'here'));
      two.append(entry(2, 1, 'there'));
    },
  ],
  [
    'the same entry after a different predecessor',
    'log-matching',
    ({ replica }) => {
      const [one, two] = [replica(1), replica(2)];
      one.append(entry(0, 1), entry(1, 3));
      two.append(entry(0, 2), entry(1, 3));
    },
  ],
  ['a gap in a log', 'log-matching', (reported) => led(reported, 2).two.append(entry(3, 1))],
  [
    'a restart with an unknown log',
    'log-matching',
    (reported) => {
      led(reported, 2);
      reported.replica(3, { term: term(1), endOffset: offset(5) });
    },
  ],
  [
    'a snapshot beyond the end of all logs',
    'log-matching',
    (reported) => {
      led(reported, 2);
      reported.replica(3).install(1, 7);
    },
  ],
  [
    'a leader without a committed entry',
    'leader-completeness',
    (reported) => {
      led(reported, 2);
      const three = reported.replica(3);
      three.append(entry(0, 1));
      three.role('leader', 2);
    },
  ],
  [
    'a leader that directly commits an entry of an older term',
    'leader-commit',
    (reported) => {
      const { two } = led(reported, 2);
      two.role('leader', 2);
      two.append(entry(2, 2, '', 'leaderChange'));
      two.commit(2);
    },
  ],
  [
    'two different committed entries at one offset',
    'state-machine-safety',
    (reported) => {
      led(reported, 1);
      const three = reported.replica(3);
      three.append(entry(0, 2));
      three.commit(1);
    },
  ],
  [
    'a decreasing commit offset',
    'state-machine-safety',
    (reported) => {
      const { one } = led(reported, 2);
      one.commit(1);
    },
  ],
  [
    'a commit offset within an entry or beyond the log end',
    'state-machine-safety',
    (reported) => led(reported, 2).two.commit(4),
  ],
  [
    'a truncation below the commit offset',
    'state-machine-safety',
    (reported) => {
      const { two } = led(reported, 3);
      two.commit(2);
      two.truncate(1);
    },
  ],
  [
    'a restart with different applied entries',
    'state-machine-safety',
    (reported) => {
      led(reported, 1);
      reported.replica(3).append(entry(0, 2));
      reported.replica(3, { term: term(2), endOffset: offset(1) }, 1);
    },
  ],
  [
    'a snapshot of uncommitted entries',
    'state-machine-safety',
    (reported) => {
      led(reported, 1);
      reported.replica(3).append(entry(0, 2));
      reported.replica(2).install(2, 1);
    },
  ],
  [
    'a snapshot older than the committed one',
    'state-machine-safety',
    (reported) => {
      const { two } = led(reported, 3);
      two.commit(3);
      two.install(1, 2);
    },
  ],
  [
    'two votes in one term, with a restart in between',
    'one-vote-per-term',
    ({ checks, replica }) => {
      checks.voteSent(voter(1), term(4), voter(2));
      replica(1);
      checks.voteSent(voter(1), term(4), voter(3));
    },
  ],
  [
    'a change of two voters at once',
    'voter-change',
    (reported) => led(reported, 1).one.append(votersEntry(1, 1, 1, 4)),
  ],
  [
    'a voter change before the previous one is committed',
    'voter-change',
    (reported) =>
      led(reported, 1).one.append(votersEntry(1, 1, 1, 2, 3, 4), votersEntry(2, 1, 1, 2, 3, 4, 5)),
  ],
  [
    'a voter change before the leader has committed an entry of its term',
    'voter-change',
    (reported) => {
      const { two } = led(reported, 1);
      two.commit(1);
      two.role('leader', 2);
      two.append(entry(1, 2, '', 'leaderChange'), votersEntry(2, 2, 1, 2));
    },
  ],
  [
    'a read confirmed at an offset below the commit offset',
    'linearizable-read',
    (reported) => {
      led(reported, 3);
      reported.checks.readCompleted('1', offset(3), offset(2), 1);
    },
  ],
  [
    'a read from an outdated image',
    'linearizable-read',
    (reported) => {
      led(reported, 3);
      reported.checks.readCompleted('1', offset(3), offset(3), 1);
    },
  ],
];

describe('log checkers', () => {
  for (const [what, checker, notify] of scenarios) {
    it(`${checker} detects ${what}`, () => {
      const reported = watched();
      notify(reported);
      expect(reported.complaints[0]).to.equal(checker);
    });
  }

  it('accept correct elections, conflicts, restarts, snapshots and voter changes', () => {
    const reported = watched();
    const { one, two } = led(reported, 3);
    two.commit(2);
    one.append(entry(3, 1, 'lost'), entry(4, 1, 'lost too'));
    two.role('leader', 2);
    two.append(entry(3, 2, '', 'leaderChange'));
    two.commit(4);
    one.role('follower', 2);
    one.truncate(3);
    one.append(entry(3, 2, '', 'leaderChange'));
    one.commit(4);
    two.append(votersEntry(4, 2, 1, 2, 3, 4));
    two.commit(5);
    two.append(votersEntry(5, 2, 1, 2, 4));
    const three = reported.replica(3);
    three.install(2, 5);
    three.append(votersEntry(5, 2, 1, 2, 4));
    three.commit(6);
    const again = reported.replica(1, { term: term(2), endOffset: offset(4) }, 2);
    again.role('follower', 2);
    again.append(votersEntry(4, 2, 1, 2, 3, 4));
    reported.checks.voteSent(voter(3), term(2), voter(2));
    reported.checks.voteSent(voter(3), term(2), voter(2));
    reported.checks.voteSent(voter(3), term(3), voter(1));
    reported.checks.readCompleted('2', offset(6), offset(6), 2);
    expect(reported.complaints).to.deep.equal([]);
    expect(reported.checks.committedOffset).to.equal(6);
    expect(reported.checks.committedVoters?.map(({ nodeId }) => nodeId)).to.deep.equal([1, 2, 4]);
  });

  it('allow the first leader to append the first voters immediately', () => {
    const reported = watched();
    const one = reported.replica(1);
    one.role('leader', 1);
    one.append(entry(0, 1, '', 'leaderChange'), votersEntry(1, 1, 1, 2, 3));
    one.commit(2);
    expect(reported.complaints).to.deep.equal([]);
  });

  it('allow a candidate to win late in an old term', () => {
    const reported = watched();
    const { one } = led(reported, 1);
    one.role('leader', 5);
    one.append(entry(1, 5));
    one.commit(2);
    const three = reported.replica(3);
    three.append(entry(0, 1));
    three.role('leader', 4);
    expect(reported.complaints).to.deep.equal([]);
  });
});

class FakeImage implements ImageView {
  readonly offset: number;
  readonly topics: ReadonlyMap<string, TopicView>;
  readonly wrong: readonly string[];

  constructor(at: number, topics: Readonly<Record<string, TopicView>> = {}, wrong: readonly string[] = []) {
    this.offset = at;
    this.topics = new Map(Object.entries(topics));
    this.wrong = wrong;
  }

  topic(name: string): TopicView | undefined {
    return this.topics.get(name);
  }

  topicNames(): Iterable<string> {
    return this.topics.keys();
  }

  digest(): string {
    return JSON.stringify([...this.topics]);
  }

  problems(): readonly string[] {
    return this.wrong;
  }
}

describe('image checkers', () => {
  function images() {
    const complaints: CheckerName[] = [];
    const report = (checker: CheckerName): unknown => complaints.push(checker);
    return { complaints, checks: new ImageChecks({ report, committedOffset: () => 10, compareOneIn: 1 }) };
  }
  const topic = { a: { id: '1', value: undefined } };

  it('detect different images at the same offset', () => {
    const { complaints, checks } = images();
    const [one, two] = [checks.watch('1'), checks.watch('2')];
    one.changed(new FakeImage(3));
    one.changed(new FakeImage(4, topic));
    two.changed(new FakeImage(4, topic));
    expect(complaints).to.deep.equal([]);
    two.changed(new FakeImage(5, topic));
    one.changed(new FakeImage(5));
    expect(complaints).to.deep.equal(['image-equality']);
  });

  it('detect an image with a decreasing offset and an image of uncommitted entries', () => {
    const { complaints, checks } = images();
    const one = checks.watch('1');
    one.changed(new FakeImage(4));
    one.changed(new FakeImage(3));
    one.changed(new FakeImage(10));
    expect(complaints).to.deep.equal(['state-machine-safety', 'state-machine-safety']);
  });

  it('apply the invariants of the controller', () => {
    const { complaints, checks } = images();
    checks.watch('1').changed(new FakeImage(4, {}, ['broken']));
    expect(complaints).to.deep.equal(['controller-invariants']);
  });
});

describe('client history', () => {
  function history() {
    const complaints: CheckerName[] = [];
    return { complaints, history: new ClientHistory((checker) => complaints.push(checker)) };
  }
  type History = ReturnType<typeof history>['history'];
  const create = (clients: History, name: string, known: 'acknowledged' | 'refused' | 'unknown'): void => {
    clients.creating(name);
    if (known !== 'unknown')
      clients.created(name, notify(known), known === 'acknowledged' ? `id-${name}` : undefined);
  };
  const notify = (known: KnownTopicState): CommandOutcome => ({ known, why: '' });
  const existing = (name: string, value?: string) => ({ [name]: { id: `id-${name}`, value } });

  const endings: readonly [string, CheckerName | undefined, (clients: History) => ImageView][] = [
    [
      'a missing acknowledged topic',
      'acknowledged-command-lost',
      (clients) => {
        create(clients, 'a', 'acknowledged');
        return new FakeImage(1);
      },
    ],
    [
      'a topic that was created twice',
      'applied-twice',
      (clients) => {
        create(clients, 'a', 'acknowledged');
        return new FakeImage(1, { a: { id: 'another', value: undefined } });
      },
    ],
    [
      'an existing rejected topic',
      'applied-twice',
      (clients) => {
        create(clients, 'a', 'refused');
        return new FakeImage(1, existing('a'));
      },
    ],
    ['a topic that was never requested', 'applied-twice', () => new FakeImage(1, existing('a'))],
    [
      'an acknowledged deletion without effect',
      'acknowledged-command-lost',
      (clients) => {
        create(clients, 'a', 'acknowledged');
        clients.deleting('a');
        clients.deleted('a', notify('acknowledged'));
        return new FakeImage(1, existing('a'));
      },
    ],
    [
      'a lost acknowledged value',
      'acknowledged-command-lost',
      (clients) => {
        create(clients, 'a', 'acknowledged');
        clients.set(clients.setting('a', '1'), notify('acknowledged'));
        clients.set(clients.setting('a', '2'), notify('acknowledged'));
        return new FakeImage(1, existing('a', '1'));
      },
    ],
    [
      'a rejected value that was applied',
      'applied-twice',
      (clients) => {
        create(clients, 'a', 'acknowledged');
        clients.set(clients.setting('a', '1'), notify('refused'));
        return new FakeImage(1, existing('a', '1'));
      },
    ],
    [
      'no violation for requests with an unknown outcome',
      undefined,
      (clients) => {
        for (const name of ['a', 'b', 'c']) create(clients, name, 'acknowledged');
        for (const name of ['d', 'e']) create(clients, name, 'unknown');
        create(clients, 'f', 'refused');
        clients.deleting('b');
        clients.deleting('c');
        clients.setting('a', '1');
        clients.set(clients.setting('a', '2'), notify('acknowledged'));
        return new FakeImage(1, { ...existing('a', '1'), ...existing('b'), ...existing('d') });
      },
    ],
  ];
  for (const [what, checker, notify] of endings) {
    it(`detects ${what}`, () => {
      const { complaints, history: clients } = history();
      clients.check(notify(clients));
      expect(complaints).to.deep.equal(checker === undefined ? [] : [checker]);
    });
  }

  it('detects a read without a change that was acknowledged before it', () => {
    const { complaints, history: clients } = history();
    create(clients, 'a', 'acknowledged');
    const requestedWith = clients.newestAcknowledged;
    clients.read('1', new FakeImage(1, existing('a')), requestedWith);
    expect(complaints).to.deep.equal([]);
    clients.read('1', new FakeImage(1), requestedWith);
    expect(complaints).to.deep.equal(['linearizable-read']);
  });
});
