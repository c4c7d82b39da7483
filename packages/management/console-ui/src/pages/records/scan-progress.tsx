// How far a search is, with the button that stops or continues it.

import { counted, formatCount } from '../../format.ts';
import type { Scan } from './use-scan.ts';

interface ScanProgressProps {
  scan: Pick<Scan<unknown>, 'isRunning' | 'stop' | 'resume'>;
  matches: number;
  searched: number;
  remaining: number;
  unit: 'offset' | 'topic';
  canResume?: boolean;
}

export function ScanProgress({
  scan: { isRunning, stop, resume },
  matches,
  searched,
  remaining,
  unit,
  canResume = true,
}: ScanProgressProps) {
  return (
    <div class="row" aria-busy={isRunning || undefined}>
      {remaining > 0 && (
        <progress aria-label="Progress of the search" value={searched} max={searched + remaining} />
      )}
      <span class="muted" role="status">
        {counted(matches, 'match', 'matches')} in {remaining > 0 && `${formatCount(searched)} of `}
        {counted(searched + remaining, unit)}
      </span>
      {remaining > 0 && canResume && (
        <button type="button" class="small" onClick={isRunning ? stop : resume}>
          {isRunning ? 'Stop' : 'Continue'}
        </button>
      )}
    </div>
  );
}
