import { sample } from '@zkl/dev-tools/sample';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Story } from '../testing/story.ts';
import { DEFAULT_TICKS } from './tick-timeouts.ts';

/** Three seconds with the default timing. Only then would the transport close a silent link. */
const OUTAGE_TICKS_MAX = 6 * DEFAULT_TICKS.election;
/** A leader without a quorum steps down sooner than this. */
const STEADY_TICKS = 2 * DEFAULT_TICKS.election;

const LINK_FAULTS = {
  none: () => [],
  closed: (a, b) => [`cut ${a} ${b}`],
  silent: (a, b) => [`hold ${a} ${b}`, `hold ${b} ${a}`],
  sendsNothing: (a, b) => [`hold ${a} ${b}`],
  receivesNothing: (a, b) => [`hold ${b} ${a}`],
} satisfies Record<string, (a: number, b: number) => string[]>;

const linkFault = fc.oneof(fc.constant('none' as const), fc.constantFrom(...Object.keys(LINK_FAULTS)));

/** In `order`, the leader comes first, then the rest of the minority, then the healthy majority. */
function partitionOf(size: number) {
  const ids = Array.from({ length: size }, (_, index) => index + 1);
  const perServer = <T>(each: fc.Arbitrary<T>) => fc.array(each, { minLength: size, maxLength: size });
  return fc.record({
    order: fc.shuffledSubarray(ids, { minLength: size }),
    links: perServer(perServer(linkFault)),
    /** How many of the leader's last two writes each server has. */
    writes: perServer(fc.nat(2)),
    isLeaderKilled: fc.boolean(),
    /** What happens to the disk of the last server of the minority. */
    diskFault: fc.constantFrom(undefined, undefined, 'wipe', 'damage'),
  });
}

/** The ticks until a leader begins to serve for good, or infinity if that takes too long. */
function ticksToElect(story: Story): number {
  let steady: { epoch: number | undefined; since: number } = { epoch: undefined, since: 0 };
  for (let now = 0; now < OUTAGE_TICKS_MAX + STEADY_TICKS; now++) {
    story.run(1);
    const statuses = [...story.cluster.servers.values()].map(({ core }) => core?.status);
    const epoch = statuses.find((status) => status?.role === 'leading' && status.serving)?.epoch;
    if (epoch === undefined || epoch !== steady.epoch) steady = { epoch, since: now };
    if (now - steady.since === STEADY_TICKS) return steady.since;
  }
  return Infinity;
}

it.each([3, 5, 7])(
  'a healthy majority of %i servers has a leader within 3 s, however the others fail',
  async (size) => {
    await fc.assert(
      fc.property(partitionOf(size), ({ order, links, writes, isLeaderKilled, diskFault }) => {
        const [leader, ...followers] = order;
        const minority = order.slice(0, (size - 1) / 2);
        const victim = minority.at(-1);
        const commands = [
          ...[`cluster ${size}`, 'run 5', `propose ${size}`, 'settle', `transfer ${size} ${leader}`, 'run 5'],
          ...[0, 1].flatMap((count) => [
            ...followers.filter((id) => writes[id - 1] === count).map((id) => `hold ${leader} ${id}`),
            `propose ${leader}`,
            'settle',
          ]),
          ...minority.flatMap((a, row) =>
            order.slice(row + 1).flatMap((b) => LINK_FAULTS[links[row]![b - 1] as keyof typeof LINK_FAULTS](a, b)),
          ),
          ...(diskFault ? [`crash ${victim}`, `${diskFault} ${victim} 0`, `start ${victim}`] : []),
          ...(isLeaderKilled ? [`crash ${leader}`] : []),
        ];
        const story = new Story();
        const played = story.play(commands.join('\n'));
        expect(played).not.toContain('fault:');
        expect(ticksToElect(story), played).toBeLessThan(OUTAGE_TICKS_MAX);
      }),
      { numRuns: sample(60, 400, 5_000) },
    );
  },
);
