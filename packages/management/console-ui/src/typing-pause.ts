// Keeps previews from sending a request for each keystroke.

import { useEffect, useState } from 'preact/hooks';

export const TYPING_PAUSE_MS = 200;

/** True until `text` has stayed the same for a moment. */
export function useIsTyping(text: string | undefined): boolean {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return settled !== text;
}
