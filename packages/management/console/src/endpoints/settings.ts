// The settings of topics, groups and brokers. Those of brokers can only be read.

import { describeSettings, planSettingChange } from '@tidemark/operations';
import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { nameInput, pageOf, pageOutput, pagingInput } from '../schemas.ts';

const settingRow = z.object({
  name: z.string(),
  value: z.string(),
  source: z.string(),
  isOverride: z.boolean(),
  readOnly: z.boolean(),
  sensitive: z.boolean(),
  documentation: z.string(),
  unit: z.string().optional(),
  choices: z.array(z.string()).optional(),
  validValues: z.string().optional(),
});

const change = z.object({
  type: z.enum(['topic', 'group']),
  name: nameInput,
  setting: nameInput,
  value: z.string().max(32_767).optional().describe('Without it, the override is removed.'),
});

export const settingEndpoints = {
  settings: query({
    summary: 'Lists the settings of a topic, group or broker, overrides first.',
    input: z.object({ type: z.enum(['topic', 'group', 'broker']), name: nameInput, ...pagingInput }),
    output: z.object(pageOutput(settingRow)),
    handle: async ({ type, name, ...paging }, { admin }) =>
      pageOf(await describeSettings(admin, { type, name }), paging, (row) => row.name),
  }),
  'settings/preview': query({
    summary:
      'Shows the value of a setting before and after a change, and whether the change can lose records.',
    input: change,
    output: z.object({ before: z.string(), after: z.string(), warning: z.string().optional() }),
    handle: ({ setting, value, ...resource }, { admin }) =>
      planSettingChange(admin, resource, setting, value),
  }),
  'settings/change': action({
    summary: 'Sets or resets one setting of a topic or group.',
    input: change,
    output: z.object({}),
    audit: (input) => input,
    async handle({ setting, value, ...resource }, { admin }) {
      await admin.configs.alter({ resource, changes: { [setting]: value ?? null } });
      return {};
    },
  }),
};
