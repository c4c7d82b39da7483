// The types of settings. The compiler checks this file (`make verify`): an `@ts-expect-error` fails when its
// error disappears.
import { expect } from 'chai';
import {
  Consumer,
  type ConsumerOptions,
  Producer,
  ShareConsumer,
  type ShareConsumerOptions,
  type ConfigOptions,
  type ConsumerConfigOptions,
  type ProducerConfigOptions,
  type ProducerOptions,
} from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import type { ClientProperty } from '../../src/settings/client-properties.ts';
import type { MisplacedSettings } from '../../src/settings/misplaced-settings.ts';

const brokers = ['127.0.0.1:9290'];

/** The hint that the compiler shows for an unknown setting. */
type HintOf<Config, Name extends keyof Config> =
  NonNullable<Config[Name]> extends { readonly hint: infer Hint } ? Hint : never;

describe('types of client settings', () => {
  it('accept numbers, strings with units, booleans and lists', () => {
    const producer: ProducerConfigOptions = {
      'linger.ms': 5,
      'max.block.ms': '90s',
      acks: -1,
      'enable.idempotence': 'true',
      'compression.type': 'zstd',
      'client.id': undefined,
    };
    const consumer: ConsumerConfigOptions = {
      'group.protocol': 'classic',
      'partition.assignment.strategy': ['range', 'sticky'],
      'enable.auto.commit': false,
      'fetch.max.bytes': '8MiB',
    };
    expect(() => new Producer({ brokers, config: producer })).not.to.throw();
    expect(() => new Consumer({ brokers, config: consumer })).not.to.throw();
  });

  it('accept names that are only known at run time', () => {
    const config: ConfigOptions = { 'linger.ms': '5' };
    expect(() => new Producer({ brokers, config })).not.to.throw();
    expect(() => new Admin({ brokers, config })).to.throw('unknown admin client setting');
  });

  it('suggest the right name for a wrong one, like the run-time error', () => {
    const hints: readonly (readonly [string, string])[] = [
      ['linger', 'Did you mean linger.ms?' satisfies HintOf<ProducerConfigOptions, 'linger'>],
      ['lingerMs', 'Did you mean linger.ms?' satisfies HintOf<ProducerConfigOptions, 'lingerMs'>],
      [
        'queue.buffering.max.ms',
        'Did you mean linger.ms?' satisfies HintOf<ProducerConfigOptions, 'queue.buffering.max.ms'>,
      ],
      [
        'bootstrapServers',
        'Use the `brokers` option of the client, outside `config`.' satisfies HintOf<
          ProducerConfigOptions,
          'bootstrapServers'
        >,
      ],
    ];
    for (const [name, hint] of hints) {
      expect(() => new Producer({ brokers, config: { [name]: 5 } }), name).to.throw(hint);
    }
    const reset = 'Did you mean auto.offset.reset?' satisfies HintOf<ConsumerConfigOptions, 'fromBeginning'>;
    expect(() => new Consumer({ brokers, config: { ['fromBeginning' as string]: true } })).to.throw(reset);
  });

  it('reject unknown names, also in variables, and values of the wrong type', () => {
    // @ts-expect-error -- Did you mean linger.ms?
    const create = () => new Producer({ brokers, config: { linger: 5 } }); // oxlint-disable-line typescript/no-deprecated
    expect(create).to.throw('Did you mean linger.ms?');
    const config = { acks: 'all', lingerMs: 5 } as const;
    // @ts-expect-error -- Did you mean linger.ms?
    expect(() => new Producer({ brokers, config })).to.throw('Did you mean linger.ms?');
    // @ts-expect-error -- a producer setting
    expect(() => new Consumer({ brokers, config: { 'linger.ms': 5 } })).to.throw('unknown consumer setting');
    // @ts-expect-error -- not a number
    expect(() => new Producer({ brokers, config: { 'linger.ms': 'soon' } })).to.throw(
      'is not a whole number',
    );
    // @ts-expect-error -- not a supported value
    expect(() => new Producer({ brokers, config: { 'compression.type': 'zip' } })).to.throw('gzip');
  });

  it('reject settings outside `config`', () => {
    // @ts-expect-error -- Did you mean config: { 'linger.ms': ... }?
    expect(() => new Producer({ brokers, linger: 5 })).to.throw("config: { 'linger.ms': ... }");
    // @ts-expect-error -- Use `brokers`.
    expect(() => new Admin({ bootstrapServers: brokers })).to.throw('Use `brokers`');
    const hint = 'Use `brokers`.' satisfies HintOf<ProducerOptions, 'bootstrapServers'>;
    expect(hint).to.contain('brokers');
    // @ts-expect-error -- brokers are missing
    expect(() => new Admin({})).to.throw('add at least one host:port');
  });

  it('reject properties that no client has, but allow one object for several clients', () => {
    const shared = { brokers, groupId: 'billing', topics: ['orders'], traceHeaders: false, retry: undefined };
    for (const Client of [Admin, Consumer, Producer, ShareConsumer] as (new (
      options: typeof shared,
    ) => object)[]) {
      const withProperty = (name: string) => () => new Client({ ...shared, [name]: true });
      expect(() => new Client(shared)).not.to.throw();
      expect(withProperty('transactionalId')).to.throw("use config: { 'transactional.id': ... }");
      expect(withProperty('groupID')).to.throw('unknown property "groupID"; did you mean groupId?');
    }
  });
});

describe('the properties that clients accept', () => {
  it('are exactly those of their option types', () => {
    type Options = ConsumerOptions & ProducerOptions & ShareConsumerOptions;
    type Declared = Exclude<keyof Options, keyof MisplacedSettings>;
    type Same<A, B> = [A, B] extends [B, A] ? true : Exclude<A, B> | Exclude<B, A>;
    // The compiler's error names the properties that only one side has.
    const isSame: Same<Declared, ClientProperty> = true;
    expect(isSame).to.equal(true);
  });
});
