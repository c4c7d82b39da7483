import { groupConfigs, parseConfigValue, specOf, topicConfigs, type ConfigValue } from '@tidemark/config';
import { expect } from 'chai';
import { dataLossWarning } from '../src/settings/data-loss.ts';

function parsed(name: string, text: string): ConfigValue {
  const result = parseConfigValue((specOf(topicConfigs, name) ?? specOf(groupConfigs, name))!, text);
  return result.ok ? result.value : expect.fail(result.cause);
}

describe('the warning that a change of a setting loses records', () => {
  for (const [name, safe, lossy] of [
    ['retention.ms', '-1', '365d'],
    ['retention.ms', '1d', '23h'],
    ['retention.bytes', '9223372036854775807', '1GiB'],
    ['cleanup.policy', 'compact', 'compact,delete'],
    ['cleanup.policy', '', 'compact'],
    ['share.retention.groups', 'mails,invoices', 'mails'],
    ['share.record.ttl.ms', '-1', '1h'],
    ['share.delivery.count.limit', '5', '2'],
    ['share.filter.tags', '', 'paid'],
    ['errors.deadletterqueue.topic.name', 'mails.dlq', ''],
    ['unclean.leader.election.enable', 'false', 'TRUE'],
  ] as const) {
    it(`is given for ${name} from "${safe}" to "${lossy}", but not back`, () => {
      const [before, after] = [parsed(name, safe), parsed(name, lossy)];
      expect(dataLossWarning(name, before, after)).to.be.a('string');
      expect(dataLossWarning(name, after, before)).to.equal(undefined);
      expect(dataLossWarning(name, after, after)).to.equal(undefined);
    });
  }
});
