// Converts commands to records. `handle` decides based on an image and changes nothing. The change takes
// effect when all nodes replay the committed records. The caller must delay the response until then.

import type { BrokerConfig } from '@tidemark/config';
import { failure, invariant, METADATA_VERSION_LEVEL } from '@tidemark/core';
import { commandResult, type CommandInput, type CommandResult } from './commands/command.ts';
import { commandSchemaOf, type ControllerCommand, type ResponseTo } from './controller-command.ts';
import type { ImageSize } from './image/image-size.ts';
import { recordSchemaOf } from './metadata-record.ts';
import { findUnsupportedFormat, metadataVersionTooLowMessage } from './metadata-version.ts';
import { endedEligibility } from './partitions/ended-eligibility.ts';
import { finishedThrottleRecords } from './partitions/finished-throttles.ts';
import { StateAdmission } from './state-admission.ts';
import { withUnusedLeaderEpoch } from './unused-numbers.ts';

export class Controller {
  /**
   * The highest level of `metadata.version` that this node supports. Tests pass a level that no release has.
   */
  readonly highestLevel: number;
  readonly #initialLevel: number;
  readonly #config: BrokerConfig;
  readonly #admission = new StateAdmission();

  /**
   * `config` is the controller node's own. Its defaults and limits apply to new topics. A new cluster has no
   * older nodes, so only tests start it at another `initialLevel` than the latest.
   */
  constructor(
    config: BrokerConfig,
    highestLevel = METADATA_VERSION_LEVEL,
    initialLevel = METADATA_VERSION_LEVEL,
  ) {
    this.highestLevel = highestLevel;
    this.#initialLevel = initialLevel;
    this.#config = config;
  }

  get imageSize(): ImageSize {
    return this.#admission.size;
  }

  /**
   * Returns the records and the response of a command. Without records, because nothing changes or the
   * command only validates, the response is valid at once. A command whose format is above the cluster's
   * `metadata.version` fails with UNSUPPORTED_VERSION, and one that exceeds the limit for stored state with
   * POLICY_VIOLATION.
   */
  handle<C extends ControllerCommand>(command: C, input: CommandInput): CommandResult<ResponseTo<C>> {
    const schema = commandSchemaOf(command.type);
    const level = input.image.metadataVersion;
    const needed = findUnsupportedFormat(level, schema, command);
    if (needed !== undefined)
      return failure('UNSUPPORTED_VERSION', metadataVersionTooLowMessage('This request', needed, level));
    const context = {
      ...input,
      config: this.#config,
      highestLevel: this.highestLevel,
      initialLevel: this.#initialLevel,
    };
    const result = schema.handle(command, context);
    if (!result.ok) return result;
    const growth = schema.growth?.(command, input.image);
    if (growth !== undefined) {
      // A command that only validates has no records, so it is checked with those that it would have.
      const real =
        'validateOnly' in command && command.validateOnly
          ? schema.handle({ ...command, validateOnly: false }, context)
          : result;
      const full = real.ok ? this.#admission.check(real.records, growth, context) : undefined;
      if (full !== undefined) return full;
    }
    // Unused leader epochs, the end of eligibility and the removal of throttles are handled here instead of
    // in each handler, because many commands can elect a leader or complete a reassignment.
    const records = [
      ...result.records.map((record) => withUnusedLeaderEpoch(record, input.image, input.wallMs)),
      ...endedEligibility(result.records, context),
      ...finishedThrottleRecords(input.image, result.records),
    ];
    for (const record of records) {
      // A record whose format is above the cluster's `metadata.version` must not be committed, because it
      // would stop every node of the previous version.
      const format = findUnsupportedFormat(level, recordSchemaOf(record.type), record);
      invariant(format === undefined, 'a record is allowed by metadata.version', { format, level });
    }
    return commandResult<unknown>(result.response, records) as CommandResult<ResponseTo<C>>;
  }
}
