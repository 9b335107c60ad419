import { useEffect, useState } from 'preact/hooks';
import { clock } from './format.ts';
import { Failures } from './ui/action-failures.tsx';
import { Logo } from './ui/icon.tsx';
import { leadership } from './app-shell/cluster-state.ts';
import { caller, identity, refusal } from './app-shell/connection.ts';
import { isProxied } from './app-shell/credentials.ts';
import { Header } from './header.tsx';
import { outage, type Outage } from './app-shell/connection-heartbeat.ts';
import { PAGES } from './pages.ts';
import { route } from './app-shell/router.ts';
import { SignInDialog, SignInPage } from './sign-in.tsx';
import { signOut } from './sign-out.ts';

const NEEDS_LINK = 'Open the link that zkl console has printed last. Each link works once.';

export function App() {
  const [isSigningIn, setSigningIn] = useState(false);
  const pages = PAGES.filter(({ isAllowed }) => isAllowed());
  const page = pages.find(({ id }) => id === route.value.page) ?? pages[0];
  const isRefused = refusal.value !== undefined;
  useEffect(() => setSigningIn(isRefused && page !== undefined), [isRefused]);
  if (identity.value === undefined && !isRefused) return outage.value ? <Unavailable {...outage.value} /> : null;
  if (page === undefined) return <SignInPage onSignOut={signOut} />;
  return (
    <>
      <Title page={page.name} />
      <Header pages={pages} current={page} onSignIn={() => setSigningIn(true)} />
      <Banner onSignIn={() => setSigningIn(true)} />
      <Failures />
      <page.View key={caller.value} />
      {isSigningIn && <SignInDialog onClose={() => setSigningIn(false)} />}
    </>
  );
}

function Title({ page }: { readonly page: string }) {
  const title = `${page} · ${leadership.value?.clusterId ?? 'zkl'}`;
  useEffect(() => void (document.title = title), [title]);
  return null;
}

/** Says why the page may be out of date. */
function Banner({ onSignIn }: { readonly onSignIn: () => void }) {
  const lost = outage.value;
  let content;
  if (lost?.needsLink) content = NEEDS_LINK;
  else if (lost) {
    const advice = isProxied()
      ? 'Check that zkl console and the servers run.'
      : "Open another server's console, or run zkl console, which uses any available server.";
    content = `No response from ${location.host} since ${clock(lost.sinceMs)}. This page is out of date. ${advice}`;
  } else if (refusal.value !== undefined) {
    content = (
      <>
        Your credentials are refused, so this page is out of date. <button onClick={onSignIn}>Sign in again</button>
      </>
    );
  } else if (leadership.value?.leaderId === 0) {
    content = 'This server has no leader, so writes fail. You see the state that it applied last.';
  }
  return (
    <p class="banner" role="alert">
      {content}
    </p>
  );
}

const Unavailable = ({ needsLink, message }: Outage) => (
  <main class="sign-in">
    <div class="card">
      <Logo />
      <h1>{needsLink ? 'This browser is not connected' : 'The server does not respond'}</h1>
      <p>{needsLink ? NEEDS_LINK : message}</p>
    </div>
  </main>
);
