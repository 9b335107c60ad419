import { KeyRound, LogOut } from 'lucide';
import { summarizeHealth } from './cluster/health.ts';
import { escapeControls } from './format.ts';
import { Icon, Logo } from './ui/icon.tsx';
import { leadership, overview } from './app-shell/cluster-state.ts';
import { identity } from './app-shell/connection.ts';
import { isProxied } from './app-shell/credentials.ts';
import { outage } from './app-shell/connection-heartbeat.ts';
import { linkTo } from './app-shell/view-links.ts';
import type { Page } from './pages.ts';
import { signOut } from './sign-out.ts';

interface HeaderProps {
  readonly pages: readonly Page[];
  readonly current: Page;
  readonly onSignIn: () => void;
}

export function Header({ pages, current, onSignIn }: HeaderProps) {
  return (
    <header>
      <Logo />
      <nav aria-label="Pages">
        {pages.map(({ id, name, icon }) => (
          <a key={id} href={linkTo(id)} aria-current={id === current.id ? 'page' : undefined}>
            <Icon of={icon} /> {name}
          </a>
        ))}
      </nav>
      <Health />
      <Caller onSignIn={onSignIn} />
    </header>
  );
}

function Health() {
  if (leadership.value === undefined) return null;
  const { clusterId, leaderId } = leadership.value;
  const withoutOverview = leaderId === 0 ? { tone: 'bad', short: 'no leader' } : { tone: 'good', short: '' };
  const { tone, short } = outage.value
    ? { tone: 'bad', short: isProxied() ? 'page disconnected' : 'this server is unreachable' }
    : ((overview.value && summarizeHealth(overview.value)) ?? withoutOverview);
  return (
    <span class={`health ${tone}`}>
      <i /> <b>{clusterId}</b> {short}
    </span>
  );
}

function Caller({ onSignIn }: Pick<HeaderProps, 'onSignIn'>) {
  const { caller, by, policyEnforced } = identity.value!;
  if (!policyEnforced) return null;
  const label = (
    <>
      <Icon of={KeyRound} /> <span>{escapeControls(caller)}</span>
    </>
  );
  // The page cannot withdraw credentials that the browser or a proxy presents.
  if (isProxied() || (by === 'certificate' && caller !== 'anyone')) return <span class="caller">{label}</span>;
  if (caller === 'anyone') return <button onClick={onSignIn}>Sign in</button>;
  return (
    <button class="caller" onClick={signOut} title="Sign out" aria-label={`Sign out ${escapeControls(caller)}`}>
      {label} <Icon of={LogOut} />
    </button>
  );
}
