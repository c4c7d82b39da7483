// Reads the texts in the code behind the public API. After `inCallerTerms`, none may name a setting of
// clients, or an option or method of the Node client.
import { readdirSync, readFileSync } from 'node:fs';
import { expect } from 'chai';
import ts from 'typescript';
import { consumerConfigs, producerConfigs } from '@tidemark/config';
import { inCallerTerms } from '../src/public/caller-terms.ts';

const PACKAGES = new URL('../../../', import.meta.url);
const FOLDERS = [
  ...['admin', 'connect', 'jobs', 'metadata', 'producer', 'queue', 'transaction'].map(
    (name) => `client/src/${name}`,
  ),
  ...['api', 'coordinators', 'delivery', 'log', 'replica'].map((name) => `engine/${name}/src`),
  ...['group', 'queue', 'schedule', 'transaction'].map((name) => `state-machines/${name}/src`),
  'foundation/record/src',
  'server/gateway/src',
];

/** The names in texts that no public call can cause, for example because they check the arguments of code. */
const UNREACHABLE: Readonly<Record<string, string>> = {
  'client/src/jobs/compound-options.ts':
    'keepFinished keepFinished.age rateLimit rateLimit.per maxBacklog maxBacklog.overflow',
  'client/src/connect/add-flow.ts': 'addFlow',
  'client/src/connect/add-many.ts': 'addMany',
  'client/src/connect/connect.ts': 'sendTimeout onError',
  'client/src/connect/queue-arguments.ts':
    'keepFinished rateLimit maxBacklog maxProcessingTime maxActive deduplicationWindow timeZone',
  'client/src/connect/time-limit.ts': 'maxProcessingTime',
  'client/src/metadata/offset-lookup.ts': 'timestampMs',
  'client/src/producer/producer-record.ts': 'keyBytes valueBytes routingKey',
  'client/src/producer/producer.ts': 'transactional.id',
  'client/src/producer/record-serialization.ts': 'jsonSerializer',
  'client/src/queue/share-record.ts': 'delayMs',
  'client/src/transaction/check-back-responder.ts': 'onPreparedTransaction transactional.id',
  'client/src/transaction/group-metadata.ts': 'sendOffsets groupMetadata',
  'client/src/transaction/transaction-errors.ts': 'isolation.level',
  'client/src/transaction/transaction-manager.ts':
    'beginTransaction commitTransaction prepareTransaction abortTransaction transactional.id',
  'engine/api/src/requests/namespaces/alter-namespace.ts': 'allowAnonymous',
  'engine/replica/src/produce/preparations/check-record-ids.ts': 'compression.type',
};

const isForeign = (word: string): boolean =>
  word.includes('.')
    ? word in producerConfigs.specs || word in consumerConfigs.specs || isForeign(word.split('.')[0]!)
    : /^[a-z]{2,}[A-Z]/.test(word);

/** Returns the sentences in a file, with `1` for each inserted value. Invariants never reach a caller. */
function textsOf(path: string): string[] {
  const texts: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === 'invariant')
      return;
    if (ts.isStringLiteralLike(node)) texts.push(node.text);
    if (ts.isTemplateExpression(node))
      texts.push([node.head.text, ...node.templateSpans.map(({ literal }) => literal.text)].join('1'));
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile(path, readFileSync(new URL(path, PACKAGES), 'utf8'), ts.ScriptTarget.Latest));
  return texts.filter((text) => text.includes(' '));
}

describe('the errors for callers of the public API @extended', () => {
  it('name nothing that only other clients have', () => {
    const found: Record<string, string> = {};
    for (const folder of FOLDERS) {
      const files = readdirSync(new URL(folder, PACKAGES), { recursive: true, encoding: 'utf8' });
      for (const path of files.filter((file) => file.endsWith('.ts')).map((file) => `${folder}/${file}`)) {
        const words = textsOf(path).flatMap((text) => inCallerTerms(text).match(/\w+(\.\w+)*/g) ?? []);
        const known = UNREACHABLE[path]?.split(' ') ?? [];
        const foreign = new Set(words.filter((word) => isForeign(word) && !known.includes(word)));
        if (foreign.size > 0) found[path] = [...foreign].join(' ');
      }
    }
    expect(
      found,
      'reword the text, add a rule to caller-terms.ts, or list the name as unreachable',
    ).to.deep.equal({});
  });
});
