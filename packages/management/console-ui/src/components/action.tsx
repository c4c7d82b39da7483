// Every change goes through a dialog that shows what it affects and the equivalent command. In read-only
// mode, it shows only these.

import type { ApiError } from '@tidemark/console';
import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { errorOf } from '../api.ts';
import { useUser } from '../session.ts';
import { announce, ErrorNotice } from './feedback.tsx';
import { TextField } from './form.tsx';
import { Command, type CommandArguments } from './values.tsx';

/** A button that opens a dialog. `children` has an `ActionForm`, and exists only while the dialog is open. */
export function Action({
  label,
  title = label,
  variant,
  children,
}: {
  label: string;
  title?: string;
  variant?: 'primary' | 'small';
  children: ComponentChildren;
}) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class={variant} aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen && (
        <Dialog title={title} onClose={() => setOpen(false)}>
          {children}
        </Dialog>
      )}
    </>
  );
}

function Dialog({
  title,
  onClose,
  children,
}: {
  title: string;
  onClose: () => void;
  children: ComponentChildren;
}) {
  const [dialog, id] = [useRef<HTMLDialogElement>(null), useId()];
  useLayoutEffect(() => dialog.current!.showModal(), []);
  return (
    <dialog ref={dialog} aria-labelledby={id} onClose={onClose}>
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  );
}

interface ActionFormProps {
  /** The text of the button. */
  submit: string;
  /** Resolves with a sentence that says what has happened. Its error is shown in the dialog. */
  run: () => Promise<string>;
  command: CommandArguments;
  stdin?: string | undefined;
  isDestructive?: boolean;
  /** The user must type this name. For actions that delete data. */
  confirmName?: string | undefined;
  /** False while a preview is missing. */
  isReady?: boolean;
  children: ComponentChildren;
}

export function ActionForm({
  submit,
  run,
  command,
  stdin,
  confirmName,
  isDestructive = confirmName !== undefined,
  isReady = true,
  children,
}: ActionFormProps) {
  const { isReadOnly } = useUser();
  const form = useRef<HTMLFormElement>(null);
  const [typed, setTyped] = useState('');
  const [state, setState] = useState<{ isRunning?: true; error?: ApiError }>({});
  const close = (): void => form.current?.closest('dialog')?.close();
  const onSubmit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setState({ isRunning: true });
    try {
      announce(await run());
      close();
    } catch (thrown) {
      const error = errorOf(thrown);
      if (form.current === null) announce(`${submit} has failed: ${error.message}`);
      else setState({ error });
    }
  };
  const isEnabled = isReady && !state.isRunning && (confirmName ?? typed) === typed;
  return (
    <form ref={form} class="stack" onSubmit={(event) => void onSubmit(event)}>
      {children}
      {confirmName !== undefined && !isReadOnly && (
        <TextField label={`Type ${confirmName} to confirm`} value={typed} onChange={setTyped} />
      )}
      <Command args={command} stdin={stdin} />
      {state.error && <ErrorNotice error={state.error} />}
      <div class="row end">
        {isReadOnly && <span class="muted">This console is read-only. Use the command.</span>}
        <button type="button" onClick={close}>
          Cancel
        </button>
        <button class={isDestructive ? 'danger' : 'primary'} disabled={isReadOnly || !isEnabled}>
          {submit}
        </button>
      </div>
    </form>
  );
}
