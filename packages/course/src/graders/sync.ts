/** Exercise 7: what a leader orders a returning follower to keep, and when that one reports. */
import { ZXID_ZERO } from '@zkl/consensus';
import { blocksAfter } from './build-log-blocks.ts';
import { show, zxid } from './notation.ts';
import { LEADER, SceneServer } from './scene-server.ts';
import { randomRuns, scenes, type Scene, type Stage } from './scenes-and-random-runs.ts';

const SHORT = ['1:3', '1:4', '1:5', '3:1', '3:2'];
const LONG = ['2:9', '4:2', '4:9', '4:12', '7:5'];

export function gradeSync(seeds: number): Stage[] {
  const behind = 'two logs that share a zxid are equal up to it, so there is nothing to drop';
  const drop = 'what the leader lacks was never committed, and must go. What both have may be committed, and must stay';
  const gone = 'the follower needs blocks up to mine[0], which the leader no longer has in memory';
  return [
    scenes(
      'DIFF for a follower that is only behind',
      [SHORT, LONG, ['2:9'], ['0:0'], ['0:0', '1:2']].flatMap((mine) =>
        mine.map((theirs) => plans(mine, theirs, `diff at ${theirs}`, behind)),
      ),
    ),
    scenes('TRUNC for a follower with writes that the leader lacks', [
      plans(SHORT, '3:3', 'trunc at 3:2', drop),
      plans(SHORT, '1:6', 'trunc at 1:5', drop),
      plans(SHORT, '2:1', 'trunc at 1:5', drop),
      plans(SHORT, '2:5', 'trunc at 1:5', drop),
      plans(LONG, '2:10', 'trunc at 2:9', drop),
      plans(LONG, '4:20', 'trunc at 4:12', drop),
      plans(LONG, '8:1', 'trunc at 7:5', drop),
      plans(['0:0'], '1:1', 'trunc at 0:0', drop),
    ]),
    scenes('SNAP for a follower that is too far behind', [
      plans(SHORT, '1:2', 'snap', gone),
      plans(SHORT, '0:0', 'snap', gone),
      plans(LONG, '1:12', 'snap', gone),
      plans(['2:9'], '2:8', 'snap', gone),
    ]),
    scenes('history and epoch are on disk before the leader counts on them', [
      reports(2, ['1:4', '1:5']),
      reports(4, []),
      reports(1, ['1:4']),
      reports(1, []),
    ]),
    randomRuns(seeds),
  ];
}

function plans(mine: readonly string[], theirs: string, right: string, why: string): Scene {
  const run = (): string => {
    // A leader has blocks of earlier epochs in memory if it has received them as a follower.
    const server = new SceneServer({ disk: { acceptedEpoch: 9, currentEpoch: 9, lastZxid: zxid(mine[0]!) } });
    server.follow(9);
    for (const block of blocksAfter(mine[0]!, mine.slice(1)))
      server.receive(LEADER, { kind: 'append', blocks: [block], committed: ZXID_ZERO });
    server.finishWrites();
    server.receive(LEADER, { kind: 'refuse' });
    server.beginEpoch(zxid(theirs));
    const [order] = server.takeSent('sync');
    return order === undefined ? 'snap' : `${order.mode} at ${show(order.zxid)}`;
  };
  return { given: `mine is [${mine.join(', ')}], and the follower's log ends at ${theirs}`, right, why, run };
}

function reports(epoch: number, missed: readonly string[]): Scene {
  const start = '1:3';
  const end = missed.at(-1) ?? start;
  const describe = (adopted: number, last: string): string =>
    `reports when its disk has epoch ${adopted} and the log up to ${last}`;
  return {
    given: `a follower has epoch 1 and the log up to ${start}. The leader of epoch ${epoch} sends ${missed.join(', ') || 'no block'}`,
    right: describe(epoch, end),
    why: 'the leader now commits its history, which must win the next election even after a power cut',
    run: () => {
      const follower = new SceneServer({ disk: { lastZxid: zxid(start) } });
      follower.meetLeader(epoch);
      follower.finishWrites();
      follower.receive(LEADER, { kind: 'sync', mode: 'diff', zxid: zxid(start) });
      for (const block of blocksAfter(start, missed))
        follower.receive(LEADER, { kind: 'append', blocks: [block], committed: ZXID_ZERO });
      follower.receive(LEADER, { kind: 'newLeader', epoch, zxid: zxid(end) });
      follower.finishWrites();
      const [report] = follower.takeSent('ackNewLeader');
      return report === undefined ? 'never reports' : describe(report.disk.currentEpoch, show(report.disk.lastZxid));
    },
  };
}
