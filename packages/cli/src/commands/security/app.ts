// Implements `tidemark app create`: prepares the cluster for an application, and prints how it connects.
import { relative } from 'node:path';
import {
  findPasswordListeners,
  planApplication,
  setUpApplication,
  type Application,
} from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type ClusterSettings, type CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { renderDocument, renderFields, renderTable } from '../../output/report.ts';
import { aclColumns, UNENFORCED_WARNING } from './acl.ts';
import { clientConfig, connectionExamples } from './connection-examples.ts';

interface AppOptions extends Partial<Omit<Application, 'user' | 'groups'>> {
  readonly group?: readonly string[];
  readonly partitions?: number;
  readonly dryRun?: boolean;
}

function toApplication(
  user: string,
  { produce = [], consume = [], addJobs = [], addFlows = [], work = [], group }: AppOptions,
): Application {
  if ([...produce, ...consume, ...addJobs, ...addFlows, ...work].length === 0) {
    throw usageFailure(
      'no topic or queue is named',
      'give --produce TOPIC, --consume TOPIC, --add-jobs QUEUE or --work QUEUE',
    );
  }
  if (group !== undefined && consume.length === 0) throw usageFailure('--group needs --consume');
  return {
    user,
    produce,
    consume,
    addJobs: [...addJobs, ...addFlows],
    addFlows,
    work,
    groups: consume.length === 0 ? [] : (group ?? [user]),
  };
}

/**
 * The path is relative if it can be, because the command may run in a container, where the folder has another
 * name.
 */
function authorityFile({ clientConfig: config }: ClusterSettings): string | undefined {
  const path = config['ssl.truststore.location'] ?? '';
  if (path === '') return undefined;
  const short = relative('.', path);
  return short.startsWith('..') ? path : short;
}

export async function createApp(
  { cluster, io, output = 'table' }: CommandContext,
  [name]: readonly string[],
  options: AppOptions,
): Promise<undefined> {
  const application = toApplication(name!, options);
  const { user, groups } = application;
  await withAdmin(cluster, async (admin) => {
    const plan = await planApplication(admin, application);
    const fields = Object.entries({
      user,
      'new topics': plan.newTopics.join(', '),
      'new queues': plan.newQueues.join(', '),
      'consumer groups': groups.join(', '),
      'transactional IDs': `begin with ${plan.transactionalIdPrefix}`,
    }).filter(([, value]) => value !== '');
    if (options.dryRun === true) {
      const sections = () => [renderFields(fields), renderTable(plan.acls, aclColumns, { wide: false })];
      await writeWithBackpressure(io.stdout, renderDocument(output, { user, groups, ...plan }, sections));
      return;
    }
    const listeners = await findPasswordListeners(admin);
    const [{ mechanism } = { mechanism: 'SCRAM-SHA-256' }] = await admin.security.describeCredentials([user]);
    const earlierAcls = await admin.security.describeAcls({ principal: `User:${user}` });
    const { password, unenforced } = await setUpApplication(admin, application, plan, options.partitions);
    const login = { user, password, mechanism, authorityFile: authorityFile(cluster) };
    const { grpc, kafka } = listeners;
    const document = {
      user,
      password,
      brokers: grpc?.addresses ?? [],
      kafkaBrokers: kafka?.addresses ?? [],
      config: grpc && clientConfig(grpc, login),
      groups,
      ...plan,
    };
    const shown =
      password === undefined
        ? `unchanged; \`tidemark user create ${user}\` replaces it`
        : `${password} (shown only once)`;
    await writeWithBackpressure(
      io.stdout,
      renderDocument(output, document, () => [
        renderFields([...fields, ['password', shown]]),
        ...connectionExamples(listeners, login, application),
      ]),
    );
    // ACLs outlive their user, so these may be from another application that had this name.
    if (password !== undefined && earlierAcls.length > 0) {
      io.stderr.write(
        `WARNING: ACLs for this name existed before the user, and apply too; review them with \`tidemark acl list --allow User:${user}\`\n`,
      );
    }
    if (unenforced) io.stderr.write(UNENFORCED_WARNING);
    if ((grpc ?? kafka) === undefined) {
      io.stderr.write(
        'WARNING: no listener accepts passwords; set SASL_SSL in listener.security.protocol.map\n',
      );
    }
  });
}
