import { signal } from '@preact/signals';
import { Pause, Play } from 'lucide';
import { useState } from 'preact/hooks';
import { count, escapeControls } from '../format.ts';
import { usePolled } from '../app-shell/poll-while-visible.ts';
import { LOCAL, may, readableRoots, refusal } from '../app-shell/connection.ts';
import { outage } from '../app-shell/connection-heartbeat.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { navigate, route } from '../app-shell/router.ts';
import { isWithin } from '../znode-paths.ts';
import { Icon } from '../ui/icon.tsx';
import { ENTRIES_MAX, type FeedSnapshot } from './change-feed.ts';
import { ChangeTable } from './change-table.tsx';
import { useFeed } from './use-feed.ts';

const rate = (perSecond: number): string =>
  perSecond > 0 && perSecond < 9.95 ? perSecond.toFixed(1) : count(Math.round(perSecond));

/** It outlives the view, as the rows do. */
const chosenValues = signal<boolean | undefined>(undefined);

/** The live changes at and below a path. */
export function ChangesPage() {
  const { path } = route.value;
  // The values of the whole tree can be much traffic.
  const withValues = chosenValues.value ?? path !== '/';
  const paths = may('read', path) ? [path] : readableRoots.value.filter((root) => isWithin(root, path));
  const live = useFeed(paths, withValues);
  // Pausing freezes only the display, so the list has no gap afterwards.
  const [paused, setPaused] = useState<{ readonly key: string; readonly feed: FeedSnapshot }>();
  const key = paths.join('\n');
  const isPaused = paused?.key === key;
  const feed = isPaused ? paused.feed : live;
  const pause = (): void => setPaused({ key, feed });
  const problem = paths.length === 0 ? 'You may not read this path.' : live.problem;
  const { value: missing } = usePolled(
    async (client, signal) => may('read', path) && !(await client.exists(path, { ...LOCAL, signal })) && path,
    2_000,
    [path],
  );
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const typed = new FormData(event.target as HTMLFormElement).get('path') as string;
    navigate('changes', typed.startsWith('/') ? typed : `/${typed}`);
  };
  return (
    <main class="page fill changes-page">
      <div class="head">
        <div>
          <h1>
            {isPaused
              ? 'Paused.'
              : outage.value || refusal.value
                ? 'Disconnected.'
                : `${rate(feed.perSecond)} changes per second.`}
          </h1>
          <p class={problem === undefined ? 'lead' : 'lead bad'}>
            {problem ??
              `Changes at and below ${paths.map(escapeControls).join(', ')} since you first opened this list: up to ${count(ENTRIES_MAX)}, newest first.`}
          </p>
        </div>
        <label class="check">
          <input type="checkbox" checked={withValues} onChange={() => (chosenValues.value = !withValues)} /> Show values
        </label>
        <form onSubmit={submit}>
          <input
            key={path}
            name="path"
            aria-label="Path to watch"
            defaultValue={path}
            spellcheck={false}
            autocapitalize="off"
          />
        </form>
        <button onClick={isPaused ? () => setPaused(undefined) : pause}>
          <Icon of={isPaused ? Play : Pause} /> {isPaused ? 'Resume' : 'Pause'}
        </button>
      </div>
      <div class="feed">
        <ChangeTable entries={feed.entries} withValues={withValues} isPaused={isPaused} onBrowse={pause}>
          {missing === path
            ? `There is no znode "${escapeControls(path)}" at the moment.`
            : 'Changes appear here as they are committed.'}
        </ChangeTable>
        <BusiestParents busiest={feed.busiest} />
      </div>
    </main>
  );
}

function BusiestParents({ busiest }: Pick<FeedSnapshot, 'busiest'>) {
  return (
    <section class="card busiest" aria-label="Busiest parents">
      <h2>Busiest parents</h2>
      {busiest.length === 0 && <p class="quiet">No changes in the last seconds.</p>}
      {busiest.map(({ path, perSecond }) => (
        <a key={path} href={linkTo('changes', path)} style={{ '--share': perSecond / busiest[0]!.perSecond }}>
          <code title={escapeControls(path)}>{escapeControls(path)}</code> <b>{rate(perSecond)}/s</b>
        </a>
      ))}
    </section>
  );
}
