import { expect, it } from 'vitest';
import { Story } from '../../testing/story.ts';

/** The ticks in a second, with the default timing. */
const SECOND = 40;
const WRITE_BYTES = 100_000;

function start(size: number) {
  const story = new Story();
  story.begin(size, []);
  story.run(SECOND);
  const leader = story.cluster.server(size);
  /** Proposes as much as the leader takes, and returns that number of bytes. */
  const fill = (): number => {
    let bytes = 0;
    for (; leader.core!.proposableBytes > 0 && bytes < 100 * WRITE_BYTES; bytes += WRITE_BYTES)
      story.cluster.propose(size, 1, WRITE_BYTES);
    return bytes;
  };
  return { story, leader, fill };
}

it.each([
  ['one link of two', 'hold 3 1', true],
  ['both links', 'hold 3 1\nhold 3 2', false],
])('with a block in transit on %s (%j), the leader takes more: %s', (_links, commands, takesMore) => {
  const { story, leader, fill } = start(3);
  story.play(commands);
  expect(fill()).toBe(WRITE_BYTES);
  story.run(1);
  expect(leader.core!.proposableBytes > 0).toBe(takesMore);
});

/** The bytes that are uncommitted after a few rounds on a disk that needs this long for them. */
function windowOf(ticksFor: (bytes: number) => number): number {
  const { story, leader, fill } = start(1);
  leader.slowDisk = true;
  for (let round = 0; round < 4; round++) {
    story.run(Math.ceil(ticksFor(fill())));
    leader.flush();
  }
  return fill();
}

it('a leader takes what a disk with a low bandwidth stores in three seconds', () => {
  const bytesPerSecond = 700_000;
  expect(windowOf((bytes) => (SECOND * bytes) / bytesPerSecond) / bytesPerSecond).toBeCloseTo(3, 0);
});

it('a disk that needs a second for any amount does not limit the leader', () => {
  expect(windowOf(() => SECOND)).toBe(100 * WRITE_BYTES);
});
