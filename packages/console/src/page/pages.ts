import { Activity, CalendarClock, FolderTree, Gauge, Lock, Network, Users, type IconNode } from 'lucide';
import type { ComponentType } from 'preact';
import { ClusterPage } from './cluster/cluster-page.tsx';
import { lazy } from './ui/lazy.tsx';
import { mayInCluster, readableRoots } from './app-shell/connection.ts';

export interface Page {
  /** The first segment of its address. */
  readonly id: string;
  readonly name: string;
  readonly icon: IconNode;
  /** Renders one `main` element with one `h1`. */
  readonly View: ComponentType;
  readonly isAllowed: () => boolean;
}

const mayRead = (): boolean => readableRoots.value.length > 0;
const mayObserve = (): boolean => mayInCluster('observe');

export const PAGES: readonly Page[] = [
  { id: 'cluster', name: 'Cluster', icon: Network, View: ClusterPage, isAllowed: mayObserve },
  {
    id: 'tree',
    name: 'Tree',
    icon: FolderTree,
    View: lazy(async () => (await import('./tree/tree-page.tsx')).TreePage),
    isAllowed: mayRead,
  },
  {
    id: 'locks',
    name: 'Locks',
    icon: Lock,
    View: lazy(async () => (await import('./locks/locks-page.tsx')).LocksPage),
    isAllowed: mayRead,
  },
  {
    id: 'schedules',
    name: 'Schedules',
    icon: CalendarClock,
    View: lazy(async () => (await import('./schedules/schedules-page.tsx')).SchedulesPage),
    isAllowed: mayRead,
  },
  {
    id: 'sessions',
    name: 'Sessions',
    icon: Users,
    View: lazy(async () => (await import('./sessions/sessions-page.tsx')).SessionsPage),
    isAllowed: mayObserve,
  },
  {
    id: 'clients',
    name: 'Clients',
    icon: Gauge,
    View: lazy(async () => (await import('./clients/clients-page.tsx')).ClientsPage),
    isAllowed: mayObserve,
  },
  {
    id: 'changes',
    name: 'Changes',
    icon: Activity,
    View: lazy(async () => (await import('./changes/changes-page.tsx')).ChangesPage),
    isAllowed: mayRead,
  },
];
