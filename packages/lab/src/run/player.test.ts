import { describe, expect, it } from 'vitest';
import { parseMoment } from './moment-link.ts';
import { Player } from './player.ts';

const open = (link: string): Player => new Player(parseMoment(link));

it.each([
  ['#seed=4&bug=ack-before-durable', 'it cannot have the field "bug"'],
  ['#storm=4&seed=5', 'it cannot have the field "seed"'],
  ['#seed=4&members=on', 'it cannot have the field "members"'],
  ['#seed=4&at=1&at=2', 'it has the field "at" twice'],
  ['#seed=4&rules=of', '"rules" must be off, or a time'],
  ['#seed=4&do=2100:kill.1:kill.2', '"2100:kill.1:kill.2" is not an action'],
])('the link %s is rejected, because %s', (link, cause) => {
  expect(() => open(link)).toThrow(cause);
});

describe('a run that continues after a violation', () => {
  const FAULTY = '#seed=4&do=2030:bugs.commit-without-quorum';
  const violatedAt = (): number => open(`${FAULTY}&at=3000`).at;
  const continued = (at: number): Player => open(`${FAULTY}&rules=${violatedAt()}&at=${at}`);

  it('is unchecked from the violation on, also after an action', () => {
    const player = continued(violatedAt() - 1);
    expect(player.isChecked).toBe(true);
    player.seek(violatedAt());
    player.act(['part.5']);
    expect(player.isChecked).toBe(false);
    player.seek(3_000);
    expect([player.at, player.run.breach]).toEqual([3_000, undefined]);
  });

  it.each([2_100, 3_000])('is checked again after an action before the violation, if opened at %i', (at) => {
    const player = continued(at);
    player.seek(2_100);
    player.act(['kill.1']);
    player.seek(3_000);
    expect(player.run.breach?.rule).toBe('durable-on-quorum');
    expect(player.link).not.toContain('rules');
  });

  it('stops at a violation before the time in its link', () => {
    expect(open(`${FAULTY}&rules=2900&at=3000`).run.breach?.rule).toBe('durable-on-quorum');
  });
});

it('an exercise stays unchecked after an action in the past', () => {
  const player = open('#seed=4&bugs=commit-without-quorum&rules=off&at=2130');
  player.seek(0);
  player.act(['kill.1']);
  expect([player.isChecked, player.link]).toEqual([false, expect.stringContaining('rules=off')]);
});
