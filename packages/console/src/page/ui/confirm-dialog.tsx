import { Terminal } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { escapeControls, failureOf } from '../format.ts';
import { reportFailure } from './action-failures.tsx';
import { Icon } from './icon.tsx';

export interface ConfirmDialogProps {
  readonly title: string;
  /** The label of the button that confirms. */
  readonly verb: string;
  /** The label of the button that closes the dialog. Default: Cancel. */
  readonly dismissal?: string | undefined;
  /** The `zkl` command that does the same. */
  readonly command?: string | undefined;
  /** What a slow `onConfirm` waits for. Default: the cluster's response. */
  readonly awaited?: string | undefined;
  readonly isDanger?: boolean | undefined;
  readonly isWide?: boolean | undefined;
  readonly isDisabled?: boolean | undefined;
  /** The dialog closes if this resolves. It shows an error, or the page does if it is closed. */
  readonly onConfirm: (form: FormData) => Promise<unknown>;
  /** Must unmount the dialog. */
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** A quick write gets no message, which would only move the buttons for a moment. */
const SLOW_MS = 500;

/** The modal dialog that precedes every write. */
export function ConfirmDialog(props: ConfirmDialogProps) {
  const { title, command, onClose } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const [state, setState] = useState<{ readonly isBusy?: true; readonly isSlow?: true; readonly problem?: string }>({});
  useLayoutEffect(() => dialog.current!.showModal(), []);
  // Unlike unmounting, `close` returns the focus to the element that opened the dialog.
  const close = (): void => dialog.current?.close();
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (state.isBusy) return;
    setState({ isBusy: true });
    const timer = setTimeout(() => setState({ isBusy: true, isSlow: true }), SLOW_MS);
    props
      .onConfirm(new FormData(event.target as HTMLFormElement))
      .finally(() => clearTimeout(timer))
      .then(close, (error) => {
        if (dialog.current?.open) setState({ problem: failureOf(error) });
        else reportFailure(`${title}: ${failureOf(error)}`);
      });
  };
  return (
    <dialog ref={dialog} class={props.isWide ? 'wide' : ''} onClose={onClose} aria-label={title}>
      <form onSubmit={submit}>
        <h2>{title}</h2>
        {props.children}
        <p class="warn" role="status">
          {state.isSlow &&
            `Waiting for ${props.awaited ?? "the cluster's response"}… Close does not withdraw the request.`}
        </p>
        <p class="bad" role="alert">
          {state.problem}
        </p>
        <footer>
          {command && (
            <code>
              <Icon of={Terminal} /> {escapeControls(command)}
            </code>
          )}
          <button type="button" onClick={close}>
            {state.isBusy ? 'Close' : (props.dismissal ?? 'Cancel')}
          </button>
          <button
            class={props.isDanger ? 'danger' : 'primary'}
            disabled={props.isDisabled}
            aria-disabled={state.isBusy}
          >
            {props.verb}
          </button>
        </footer>
      </form>
    </dialog>
  );
}
