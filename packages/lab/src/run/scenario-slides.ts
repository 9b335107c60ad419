/** Plays a scenario test of packages/consensus/testdata, and makes a slide of each command. */
import { Story } from '@zkl/consensus/testing';
import { EMPTY_FRAME, linkKey, type Frame } from './recorded-frame.ts';
import { viewOf } from './server-view.ts';
import { Writes } from './linked-log-blocks.ts';

export interface Slide {
  /** The last comment before the command. */
  readonly narration: string;
  readonly command: string;
  readonly outcome: readonly string[];
  /** The cluster after the command. */
  readonly frame: Frame;
}

export function slidesOf(text: string): Slide[] {
  const story = new Story();
  const writes = new Writes();
  const slides: Slide[] = [];
  let comment: string[] = [];
  const script = text.split(/(?:\r?\n){2,}/).flatMap((scene) => scene.split(/^----/m)[0]!.split(/\r?\n/));
  for (const line of script.filter((each) => each.trim() !== '')) {
    if (line.startsWith('#')) {
      comment.push(line.slice(1).trim());
      continue;
    }
    story.play(line);
    const before = slides.at(-1);
    const narration = comment.join(' ') || (before?.narration ?? '');
    slides.push({ narration, command: line, outcome: story.lines, frame: frameOf(story, writes, before?.frame) });
    comment = [];
  }
  return slides;
}

function frameOf({ cluster }: Story, writes: Writes, before: Frame | undefined): Frame {
  const running = [...cluster.servers.values()];
  for (const { snapshot } of running) writes.addSnapshot(snapshot, `${snapshot.epoch}.${snapshot.counter}`);
  const blocks = running.flatMap(({ core, disk }) => {
    const memory = core?.blocksAfter(core.memoryStart, Infinity);
    return [...disk.blocks, ...(memory?.kind === 'blocks' ? memory.blocks : [])];
  });
  // Sort the blocks, because each write must be recorded after its predecessor.
  blocks.sort((a, b) => a.epoch - b.epoch || a.firstCounter - b.firstCounter);
  for (const block of blocks) writes.add(block, ({ epoch, counter }) => `${epoch}.${counter}`);
  const ids = running.map(({ id }) => id);
  const cuts = ids.flatMap((from) => ids.filter((to) => cluster.isBlocked(from, to)).map((to) => linkKey(from, to)));
  const servers = running.map((server, index) => viewOf(server, writes, before?.servers[index]));
  return { ...EMPTY_FRAME, servers, cuts: new Set(cuts) };
}
