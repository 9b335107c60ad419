import { capitalise } from '../run/phrases.ts';
import type { Lab } from './lab-state.ts';
import { ServerLogs } from './server-logs.tsx';
import { ServerRing } from './server-ring.tsx';
import type { StoryRoute } from './route.ts';

/** Shows a scenario test as slides, each with a command, its output, and the cluster after it. */
export function StoryPage({ lab, route: { name, slides, number } }: { readonly lab: Lab; readonly route: StoryRoute }) {
  const { narration, command, outcome, frame } = slides[number - 1]!;
  return (
    <main class="screen story">
      <section class="head">
        <small>A test of the protocol, command by command. Write 2.1 has the zxid 0x200000001.</small>
        <h2>{titleOf(name)}</h2>
        <p aria-live="polite">{narration}</p>
      </section>
      <section class="stage" aria-label="The servers">
        <ServerRing frame={frame} />
      </section>
      <div class="history">
        <ServerLogs frame={frame} />
        <pre role="status">
          <b>&gt; {command}</b>
          {outcome.map((line) => `\n${line}`)}
        </pre>
      </div>
      <section class="time" aria-label="Slides">
        <button aria-disabled={number === 1} onClick={() => lab.step(-1)}>
          Back
        </button>
        <button class="main" aria-disabled={number === slides.length} onClick={() => lab.step(1)}>
          Next
        </button>
        <span>
          {number} of {slides.length}
        </span>
        <select
          aria-label="Story"
          value={name}
          onChange={({ currentTarget }) => lab.open(`#story=${currentTarget.value}`)}
        >
          {Object.keys(BUILT_IN.stories).map((each) => (
            <option key={each} value={each}>
              {titleOf(each)}
            </option>
          ))}
        </select>
      </section>
    </main>
  );
}

function titleOf(name: string): string {
  const words = name
    .replaceAll('-', ' ')
    .replace(/\b(?:zab|tla|trunc|diff|snap|newleader|zookeeper)\b/g, (word) => word.toUpperCase());
  return capitalise(words.replace(/\d+/, '$&:'));
}
