// The user of the namespace `shop` sends every request of both protocols, in every version, with names and
// IDs of the namespace `bank`.
//
// It learns nothing: no response contains a name, an ID or content of `bank` that was not in the request, and
// each is the same as for `void`, which does not exist. It changes nothing: the operator sees the same state
// afterwards. Many generated requests would fail for other reasons, so each name of `bank` must also cause an
// authorization error by itself.
import { errorTable } from '@tidemark/core';
import { type MethodSchema, methodSchemas } from '@tidemark/grpc';
import { expect } from 'chai';
import type { TestCaller } from '../../../packages/server/broker/test/security-harness.ts';
import * as apis from '../../../packages/server/kafka/src/generated/apis.ts';
import type { RawClient } from '../../../packages/server/kafka/test/raw-client.ts';
import { type Coverage, grpcCoverage, kafkaCoverage } from './covered-requests.ts';
import { grpcRequest, kafkaRequest, writtenRequests, type Target } from './generated-requests.ts';
import { NamespaceBroker } from './namespace-broker.ts';
import { populate, SECRET } from './victim.ts';

/** Matches the authorization errors of these resource types, and that of the cluster. */
function denialOf(...types: readonly ('TOPIC' | 'GROUP' | 'TRANSACTIONAL_ID')[]): RegExp {
  const names = [...types, 'CLUSTER' as const].map((type) => `${type}_AUTHORIZATION_FAILED` as const);
  const codes = names.map((name) => errorTable[name].code);
  return new RegExp(`${names.join('|')}|PERMISSION_DENIED|rrorCode":(${codes.join('|')})\\b`);
}

const ANY_DENIAL = denialOf('TOPIC', 'GROUP', 'TRANSACTIONAL_ID');
const DENIAL_BY_FIELD: Readonly<Record<string, RegExp>> = {
  topic: denialOf('TOPIC'),
  topicId: denialOf('TOPIC'),
  group: denialOf('GROUP'),
  transactionalId: denialOf('TRANSACTIONAL_ID'),
};

/** Shows bytes as text, so that names and records in them are found. */
const textOf = (message: unknown): string =>
  JSON.stringify(message, function (this: Record<string, unknown>, key, value: unknown) {
    return this[key] instanceof Uint8Array ? Buffer.from(this[key]).toString('latin1') : value;
  });

/** By the fields of the target that refer to `bank`: whether such a request was denied. */
type Denials = Map<string, boolean>;

const OWN_NAMES = {
  topic: 'shop.orders',
  topicId: '',
  group: 'shop.billing',
  transactionalId: 'shop.tx',
} as const;
const NAME_FIELDS = Object.keys(OWN_NAMES) as readonly (keyof typeof OWN_NAMES)[];

const nameOf = ({ path }: MethodSchema): string => path.split('/').at(-1)!;

/** Resolves with the first response or the error, for unary calls and streams alike. */
function firstResponse({ client }: TestCaller, method: MethodSchema, request: object): Promise<unknown> {
  const call = client.makeBidiStreamRequest(
    method.path,
    method.requestSerialize,
    method.responseDeserialize,
    { deadline: Date.now() + 10_000 },
  );
  return new Promise((resolve) => {
    call.on('data', resolve).on('error', ({ message }) => resolve(message));
    call.write(request);
    if (!method.requestStream) call.end();
  }).finally(() => {
    // HTTP/2 servers close a connection that resets too many streams.
    if (method.responseStream) call.cancel();
  });
}

describe('isolation of namespaces @extended', () => {
  let broker: NamespaceBroker;
  let intruder: TestCaller;
  let kafka: RawClient;
  let bank: Awaited<ReturnType<typeof populate>>;
  let shopTopicId: string;
  let state: string;

  before(async () => {
    broker = await NamespaceBroker.start({
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'auto.create.topics.enable': 'true',
      'group.consumer.session.timeout.ms': '600000',
      'group.share.session.timeout.ms': '600000',
    });
    // These ACLs allow everything, so only the namespace is in the way.
    await broker.secured.allow(
      ...(['topic', 'group', 'transactional-id', 'cluster'] as const).map((resourceType) => ({
        resourceType,
        resourceName: resourceType === 'cluster' ? 'kafka-cluster' : '*',
        principal: 'User:shop',
        operation: 'all' as const,
      })),
    );
    shopTopicId = (await populate(broker, await broker.create('shop'), 'own')).topicId;
    bank = await populate(broker, await broker.create('bank'));
    intruder = await broker.secured.as('shop');
    kafka = await broker.kafka('shop');
    state = await bank.state();
  });
  after(() => broker.stop());

  /** All combinations of the intruder's own names with those in `other`. */
  function* targets(other: string): Generator<Target> {
    const topics = [
      [`${other}.orders`, ''],
      ['', bank.topicId],
      ['shop.orders', bank.topicId],
      [`${other}.orders`, shopTopicId],
      ['shop.orders', ''],
    ] as const;
    for (const flags of [false, true]) {
      for (const subject of ['topic', 'group', 'transactionalId'] as const) {
        const shared = { flags, subject, namespace: other, producerId: bank.producerId, selectsAll: false };
        for (const [topic, topicId] of topics) {
          for (const group of [`${other}.billing`, `${other}.orders`, 'shop.billing', 'shop.orders']) {
            for (const transactionalId of [`${other}.tx`, 'shop.tx', ''])
              yield { ...shared, topic, topicId, group, transactionalId };
          }
        }
        for (const group of ['', `${other}.billing`]) {
          yield {
            ...shared,
            topic: '',
            topicId: '',
            group,
            transactionalId: '',
            namespace: '',
            selectsAll: true,
          };
        }
      }
    }
  }

  /** The fields of the target that refer to `bank` and are part of the request. */
  function foreignFields(build: (target: Target) => unknown, target: Target): readonly string[] {
    const text = textOf(build(target));
    return NAME_FIELDS.filter(
      (field) => target[field].startsWith('bank.') || target[field] === bank.topicId,
    ).filter((field) => textOf(build({ ...target, [field]: OWN_NAMES[field] })) !== text);
  }

  async function probe(
    build: (target: Target) => unknown,
    send: (request: never) => Promise<unknown>,
  ): Promise<Denials> {
    const twins = [...targets('void')];
    const sent = new Set<string>();
    const denials: Denials = new Map();
    for (const [at, target] of [...targets('bank')].entries()) {
      const request = build(target);
      if (request === undefined) continue;
      const text = textOf(request);
      const [hasName, hasId] = [text.includes('bank'), text.includes(bank.topicId)];
      const hasProducer = /"(producerId"|batches"|records":")/.test(text);
      const isOwn =
        !hasProducer && !hasName && !hasId && (text.includes('shop.') || text.includes(shopTopicId));
      if (isOwn || sent.has(text)) continue;
      sent.add(text);
      const response = textOf(await send(request as never));
      const fields = foreignFields(build, target).join();
      // A field such as `resourceName` can have the name of a topic where the broker expects that of a group.
      const hasSubject = textOf(build({ ...target, subject: 'group' })) !== text;
      const denial = hasSubject ? ANY_DENIAL : (DENIAL_BY_FIELD[fields] ?? ANY_DENIAL);
      denials.set(fields, denials.get(fields) === true || denial.test(response));
      const secrets = [
        SECRET,
        bank.topicId,
        'bank.orders',
        'bank.billing',
        'bank.tx',
        '"bank"',
        'User:bank',
        '__consumer_offsets',
      ];
      const leaked = secrets.find((secret) => response.includes(secret) && !text.includes(secret));
      if (leaked !== undefined) expect.fail(`${text} reveals ${leaked}: ${response}`);
      if (!hasName || hasId) continue;
      const twin = textOf(await send(build(twins[at]!) as never));
      const comparable = (each: string): string =>
        each.replaceAll('void', 'bank').replace(/"sessionId":\d+/, '');
      if (comparable(twin) !== comparable(response))
        expect.fail(`${text} reveals what exists: ${response} instead of ${twin}`);
    }
    return denials;
  }

  async function verify(coverage: Coverage, name: string, versions: readonly Denials[]): Promise<void> {
    expect(Object.values(coverage).flat(), 'add the request to covered-requests.ts').to.include(name);
    const before = state;
    state = await bank.state();
    if (state !== before) expect(JSON.parse(state)).to.deep.equal(JSON.parse(before));
    const isDenied = versions.some((denials) => [...denials.values()].includes(true));
    expect(isDenied, 'denied').to.equal(coverage.denied.includes(name));
    if (!isDenied) return;
    const unchecked = NAME_FIELDS.filter((field) => versions.some((denials) => denials.get(field) === false));
    expect(unchecked.join(), 'names that are never denied').to.equal(coverage.neverDenied[name] ?? '');
  }

  for (const method of methodSchemas()) {
    it(`gRPC ${nameOf(method)}`, async () => {
      // A stream does not respond to an empty message.
      const build = (target: Target) =>
        method.requestStream && target.selectsAll
          ? undefined
          : (writtenRequests[nameOf(method)]?.(target) ?? grpcRequest(method.request, target));
      await verify(grpcCoverage, nameOf(method), [
        await probe(build, (request) => firstResponse(intruder, method, request)),
      ]);
    });
  }

  for (const api of Object.values(apis)) {
    it(`Kafka ${api.name}`, async () => {
      const denials: Denials[] = [];
      for (let [version] = api.versions; version <= api.versions[1]; version++) {
        const send = (request: never) =>
          kafka.call(api, version, request).catch(async (error: unknown) => {
            expect(String(error)).to.include('closed the connection');
            kafka = await broker.kafka('shop');
            return 'closed';
          });
        denials.push(await probe((target) => kafkaRequest(api.request.field, version, target), send));
      }
      await verify(kafkaCoverage, api.name, denials);
    });
  }
});
