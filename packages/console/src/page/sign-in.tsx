import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { escapeControls, messageOf } from './format.ts';
import { Logo } from './ui/icon.tsx';
import { tabStorage, TOKEN_KEY } from './app-shell/browser-storage.ts';
import { caller, refusal } from './app-shell/connection.ts';
import { acceptsTokens, isProxied, signIn } from './app-shell/credentials.ts';

/** Shown instead of the console while the caller may use no page. */
export function SignInPage({ onSignOut }: { readonly onSignOut: () => void }) {
  const name = caller.value ?? 'anyone';
  return (
    <main class="sign-in">
      <div class="card">
        <Logo />
        <h1>Sign in to {location.host}</h1>
        {name === 'anyone' ? (
          <TokenForm />
        ) : (
          <p>The access policy allows {escapeControls(name)} neither to read a znode nor to observe the cluster.</p>
        )}
        {name !== 'anyone' || isProxied() ? (
          <button onClick={onSignOut}>Sign out</button>
        ) : (
          tabStorage?.getItem(TOKEN_KEY) && <button onClick={onSignOut}>Continue without a token</button>
        )}
      </div>
    </main>
  );
}

/** Covers the page instead of replacing it, so that unsaved edits survive an expired token. */
export function SignInDialog({ onClose }: { readonly onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current!.showModal(), []);
  const close = (): void => dialog.current?.close();
  const isRefused = refusal.value !== undefined;
  return (
    <dialog ref={dialog} class="sign-in-dialog" aria-labelledby="sign-in-title" onClose={onClose}>
      <h2 id="sign-in-title">{isRefused ? 'Sign in again' : 'Sign in'}</h2>
      <TokenForm onSignedIn={close} />
      {isRefused && <small>Your unsaved edits are kept.</small>}
      <button onClick={close}>Close</button>
    </dialog>
  );
}

function TokenForm({ onSignedIn }: { readonly onSignedIn?: () => void }) {
  const [problem, setProblem] = useState<string>();
  const reason = refusal.value && <p>{escapeControls(refusal.value)}</p>;
  if (isProxied() || !acceptsTokens) {
    const advice = isProxied()
      ? 'The cluster does not accept the credentials of zkl console. Renew its token file, or restart it.'
      : 'This page was loaded without TLS, so others could read a token. Use https, a tunnel, or zkl console.';
    return (
      <>
        {reason}
        <p>{advice}</p>
      </>
    );
  }
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    setProblem(undefined);
    signIn(form.get('token') as string, { keep: form.has('keep') }).then(onSignedIn, (error) =>
      setProblem(messageOf(error)),
    );
  };
  return (
    <form onSubmit={submit}>
      {reason}
      <label for="token">Token</label>
      <input id="token" name="token" type="password" autocomplete="off" required autofocus />
      <label class="check">
        <input type="checkbox" name="keep" /> Remember until this tab is closed
      </label>
      <p class="bad" role="alert">
        {problem}
      </p>
      <button class="primary">Sign in</button>
      <small>
        Use a JWT, or a token from <code>zkl auth token</code>. With a client certificate, run <code>zkl console</code>.
      </small>
    </form>
  );
}
