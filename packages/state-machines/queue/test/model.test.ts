import { expect } from 'chai';
import { itRepeatedly } from '../../../../test/repeated.ts';
import { ShareModel } from './model.ts';

const RUNS = Number(process.env['QUEUE_MODEL_RUNS'] ?? 15);
const FIRST_SEED = Number(process.env['QUEUE_MODEL_SEED'] ?? 1);

describe('a share partition with random members', () => {
  itRepeatedly(
    'gives no record to two members, loses none, counts deliveries, and stores what another leader needs',
    RUNS,
    (runs) => {
      const total = {
        delivered: 0,
        redelivered: 0,
        late: 0,
        dead: 0,
        restarts: 0,
        filtered: 0,
        expired: 0,
        joined: 0,
      };
      for (let seed = FIRST_SEED; seed < FIRST_SEED + runs; seed++) {
        try {
          const model = new ShareModel(seed);
          model.run(200);
          model.finish();
          for (const key of Object.keys(total) as (keyof typeof total)[]) total[key] += model.counts[key];
        } catch (error) {
          throw new Error(`seed ${seed}: QUEUE_MODEL_SEED=${seed} QUEUE_MODEL_RUNS=1`, { cause: error });
        }
      }
      // Make sure that the runs exercised each kind of event.
      for (const [what, count] of Object.entries(total)) expect(count, what).above(runs / 8);
    },
  );
});
