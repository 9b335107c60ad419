import { useMemo } from 'preact/hooks';
import { isStalled } from '../run/detect-stall.ts';
import { FAULTS } from '../texts/suggested-actions.ts';
import { LowerSections } from './bugs-and-lessons-sections.tsx';
import { HeadlineBar, lessonHead, playHead } from './headline-bar.tsx';
import type { Lab } from './lab-state.ts';
import { ServerLogs } from './server-logs.tsx';
import { Messages } from './in-flight-messages.tsx';
import { ServerRing } from './server-ring.tsx';
import { StoryPage } from './scenario-slides-page.tsx';
import { EventList } from './event-list.tsx';
import { TimeBar } from './time-bar.tsx';
import { useLab, type PlayProps } from './use-lab.ts';

const TABS = [
  { kind: 'play', name: 'Play', link: '#' },
  { kind: 'lesson', name: 'Lessons', link: '#lesson=1' },
  { kind: 'story', name: 'Stories', link: '#story=divergent-tail-trunc' },
];

export function App({ lab }: { readonly lab: Lab }) {
  useLab(lab, ({ route, notice }) => [route, notice]);
  const { route } = lab;
  return (
    <>
      <header>
        <h1>
          zkl <b>lab</b> <small>a real consensus protocol, running in this page</small>
        </h1>
        <nav>
          {TABS.map(({ kind, name, link }) => (
            <a key={kind} href={link} aria-current={route.kind === kind ? 'page' : undefined}>
              {name}
            </a>
          ))}
          {BUILT_IN.docsUrl !== undefined && <a href={BUILT_IN.docsUrl}>Docs</a>}
        </nav>
      </header>
      <p class="notice" role="alert">
        {lab.notice}
      </p>
      {route.kind === 'story' ? <StoryPage lab={lab} route={route} /> : <PlayPage lab={lab} player={route.player} />}
    </>
  );
}

function PlayPage({ lab, player }: PlayProps) {
  useLab(lab, ({ fault, randomRuns, player: now }) => [fault, randomRuns, now?.frame, now?.isPlaying ? -1 : now?.at]);
  // A stalled cluster has no new frame, so only the time changes the headline.
  useLab(lab, ({ player: now }) => [BUILT_IN.asksForStall && now !== undefined && isStalled(now.run, now.at)]);
  useLab(lab, ({ player: now }) => [now?.isChecked]);
  const { route, fault } = lab;
  const { frame } = player;
  const more = useMemo(() => <LowerSections lab={lab} player={player} />, [player, frame.bugs]);
  return (
    <main>
      <div class="screen">
        <HeadlineBar
          {...(route.kind === 'lesson' ? lessonHead(lab, route) : playHead(lab, player))}
          isUnchecked={!player.isChecked && lab.randomRuns === undefined}
        />
        <section class="stage" aria-label="The servers">
          <ServerRing frame={frame} lab={lab}>
            <span class="clients" aria-hidden="true">
              clients
            </span>
            <Messages lab={lab} />
          </ServerRing>
          <p class="legend" aria-hidden="true">
            <span>
              <i class="cell kept">A</i> a write
            </span>
            <span>
              <b>✓</b> an ack
            </span>
            <span>
              <i class="cell vote">4</i> a vote
            </span>
            <span>
              <b>·</b> a heartbeat
            </span>
            <span>
              <i class="cell arc" /> timeout
            </span>
          </p>
          <div class="hands" role="group" aria-label="What pressing a server does">
            Press a server to
            {FAULTS.map((each) => (
              <button key={each.key} aria-pressed={fault === each} title={each.means} onClick={() => lab.choose(each)}>
                {each.name}
              </button>
            ))}
          </div>
        </section>
        <div class="history">
          <ServerLogs frame={frame} hasClients />
          <EventList lab={lab} player={player} />
        </div>
        <TimeBar lab={lab} player={player} />
      </div>
      {more}
    </main>
  );
}
