/** Exercise 2: a leader must commit neither too early nor too late. */
import { parseMoment } from '../../../lab/src/run/moment-link.ts';
import { Run } from '../../../lab/src/run/run.ts';
import { majorityOf, range, show, SIZES, zxid } from './notation.ts';
import { SceneServer } from './scene-server.ts';
import { randomRuns, scenes, type Scene, type Stage } from './scenes-and-random-runs.ts';

/** The leader of epoch 2 begins with a log up to `START`, and proposes the writes up to `END`. */
const START = '1:20';
const END = '2:12';

export function gradeCommit(seeds: number): Stage[] {
  const disks = (size: number, count: number, rest: string): string[] =>
    range(1, size).map((id) => (id <= count ? END : rest));
  const overlap = 'only more than half of all servers, including dead ones, overlap with every later election';
  const noGaps = 'a disk that has a zxid also has all earlier ones. Zxids compare by epoch, and then by counter';
  return [
    scenes('writes are committed while a majority runs', [
      continues('five servers are healthy', '#seed=4'),
      continues('two of five servers are killed', '#seed=4&do=2100:kill.1,2100:kill.2'),
      continues('two of five servers freeze', '#seed=4&do=2100:freeze.1,2100:freeze.2'),
    ]),
    scenes('one disk less than a majority commits nothing', [
      ...SIZES.map((size) => commits(disks(size, majorityOf(size) - 1, START), START, overlap)),
      ...range(2, 9).map((size) => commits(disks(size, majorityOf(size) - 1, 'dead'), START, overlap)),
    ]),
    scenes(
      'a bare majority is enough',
      [START, 'dead'].flatMap((rest) =>
        SIZES.map((size) => commits(disks(size, majorityOf(size), rest), END, 'the other servers may never respond')),
      ),
    ),
    scenes("the leader's disk is one among the others", [
      commits([START, END, END], END, 'any majority will do, so one slow disk delays nobody'),
      commits([START, END, START], START, "a write in the leader's memory does not survive a power cut"),
    ]),
    scenes('it commits the newest zxid that a majority has', [
      commits(['2:7', '2:4', '2:9', '2:4', '2:8'], '2:7', noGaps),
      commits(['2:1', '2:2', '2:3', '2:4'], '2:2', noGaps),
      commits(['2:11', '2:10', '2:9'], '2:10', noGaps),
      commits([START, '2:1', '2:2'], '2:1', noGaps),
      commits(['2:5', 'dead', '2:9', 'dead', '2:3'], '2:3', noGaps),
    ]),
    scenes('a follower that is not synced does not count', [
      commits(
        [END, `${END} (not synced)`, START],
        START,
        'its votes carry an old epoch, so its log can lose an election',
      ),
      commits([END, `${END} (not synced)`, '2:3'], '2:3', 'the other two are a majority'),
    ]),
    scenes('a recovering member does not count', [
      commits([END, `${END} (recovering)`, START], START, 'it may have forgotten a promise to a newer leader'),
      commits([END, `${END} (recovering)`, END, START], START, overlap),
      commits([END, `${END} (recovering)`, '2:3'], '2:3', 'the other two are a majority'),
    ]),
    randomRuns(seeds),
  ];
}

/** Random runs require progress only after all repairs, so they miss a wait for all servers. */
function continues(given: string, link: string): Scene {
  const [from, to] = [2_400, 3_400];
  const right = 'keeps committing writes';
  const run = (): string => {
    const { failure, record } = new Run(parseMoment(link)).advance(to);
    if (failure !== undefined) throw failure;
    return record.frameAt(to).committed.length > record.frameAt(from).committed.length ? right : 'commits nothing';
  };
  return {
    given,
    right,
    why: 'a write is safe once three of five have it on disk, and not before',
    link: `${link}&at=${to}`,
    run,
  };
}

/** @param disks - For each server, the leader first: `dead`, or a zxid with an optional remark. */
function commits(disks: readonly string[], committed: string, why: string): Scene {
  const describe = (text: string): string => (text === START ? 'commits nothing new' : `commits up to ${text}`);
  const run = (): string => {
    const leader = new SceneServer({ size: disks.length, disk: { lastZxid: zxid(START) } });
    leader.lead();
    for (const ticket of range(1, zxid(END).counter)) {
      leader.turn({ kind: 'propose', ticket, count: 1, payload: new Uint8Array(1), timeMs: 0 });
      if (show(leader.core.last) === disks[0]) leader.finishWrites();
    }
    for (const peer of leader.peers) if (disks[peer - 1] === 'dead') leader.turn({ kind: 'peerLost', peer });
    for (const peer of leader.peers) if (disks[peer - 1] !== 'dead') acknowledge(leader, peer, disks[peer - 1]!);
    return describe(show(leader.core.committed));
  };
  const given = `${START} is committed. The disks, with the leader's first, are at: ${disks.join(', ')}`;
  return { given, right: describe(committed), why, run };
}

function acknowledge(leader: SceneServer, peer: number, disk: string): void {
  const durable = zxid(disk.split(' ')[0]!);
  if (disk.endsWith('(not synced)')) leader.reconnect(peer, zxid(START));
  if (disk.endsWith('(recovering)')) {
    leader.reconnect(peer, zxid(START), 'damaged');
    leader.receive(peer, { kind: 'ackNewLeader', epoch: durable.epoch, zxid: durable });
  }
  leader.receive(peer, { kind: 'ack', zxid: durable });
}
