/**
 * Exercise 3. The protocol phases after an election correct many wrong results, so random runs
 * alone would pass a wrong solution.
 */
import type { Standing, Vote } from '@zkl/consensus';
import { DEFAULT_TICKS } from '../../../consensus/src/core/tick-timeouts.js';
import { majorityOf, range, show, SIZES, zxid } from './notation.js';
import { SceneServer } from './scene-server.js';
import { randomRuns, scenes, type Scene, type Stage } from './scenes-and-random-runs.js';

type Ballot = readonly [from: number, vote: Vote, standing?: Standing];

const vote = (leader: number, epoch: number, last: string): Vote => ({ leader, epoch, zxid: zxid(last) });
const from = (ids: number[], given: Vote, standing: Standing = 'voter'): Ballot[] =>
  ids.map((id) => [id, given, standing]);

const OWN = vote(3, 2, '1:5');
const BEST = vote(5, 2, '1:9');
const EMPTY = vote(3, 0, '0:0');

export function gradeElection(seeds: number): Stage[] {
  const dead = 'the candidate may have died, or may vote for another server by now';
  const forgetful = 'it may have lost a committed write, so its vote does not prove that the candidate has all';
  const longer = 'within one adopted epoch, the later zxid may be a committed write';
  const adopted = 'the leader of the later epoch had every committed write. What its history lacks was never committed';
  const tie = 'with equal histories, all servers must still prefer the same candidate';
  return [
    scenes(
      'one vote less than a majority elects nobody',
      SIZES.flatMap((size) => tallies(size, majorityOf(size) - 1)),
    ),
    scenes(
      'a bare majority elects a server',
      SIZES.flatMap((size) => tallies(size, majorityOf(size))),
    ),
    scenes('the better history wins', [
      election(from([1], vote(1, 2, '1:6')), 'votes for 1', longer),
      election(from([4], vote(4, 2, '1:4')), 'votes for 3', longer),
      election(from([1], vote(1, 2, '1:10')), 'votes for 1', longer),
      election(from([1], vote(1, 2, '2:1')), 'votes for 1', longer),
      election(from([1], vote(1, 3, '1:4')), 'votes for 1', adopted),
      election(from([1], vote(1, 10, '1:5')), 'votes for 1', adopted),
      election(from([4], vote(4, 1, '1:4000000000')), 'votes for 3', adopted),
      election(from([4], vote(4, 1, '2:1')), 'votes for 3', adopted),
      election(from([4], vote(4, 2, '1:5')), 'votes for 4', tie),
      election(from([2], vote(2, 2, '1:5')), 'votes for 3', tie),
      joinsEqualLeader(),
    ]),
    scenes('only the same vote counts', [
      election(
        [...from([5], BEST), ...from([4], vote(4, 2, '1:5'))],
        'votes for 5',
        'a vote for another server may elect that one',
      ),
      election(
        [...from([5], BEST), ...from([4], vote(4, 2, '1:9'))],
        'votes for 5',
        'an equal history is not the same candidate',
      ),
      election(
        [...from([5], BEST), ...from([4], vote(5, 2, '1:7'))],
        'votes for 5',
        'a vote for another history is from an earlier election',
      ),
      election(
        [...from([1], vote(1, 2, '1:4')), ...from([4, 5], BEST)],
        'follows 5',
        'a majority need not wait for the others',
      ),
    ]),
    scenes('the candidate must be among its voters', [
      election(from([1, 2, 4], BEST), 'votes for 5', dead),
      election([...from([1, 2], BEST), ...from([5], vote(4, 2, '1:6'))], 'votes for 5', dead),
      election([...from([1, 2], BEST), ...from([5], vote(5, 2, '1:6'))], 'votes for 5', dead),
    ]),
    scenes('a server that lost its disk does not count', [
      election([...from([5], BEST), ...from([4], BEST, 'fresh')], 'votes for 5', forgetful),
      election([...from([5], BEST), ...from([4], BEST, 'damaged')], 'votes for 5', forgetful),
      election(from([5, 4], BEST), 'votes for 5', forgetful, EMPTY),
      election(from([5, 4, 1], BEST), 'follows 5', 'the other three are a majority', EMPTY),
      election([...from([2], BEST, 'fresh'), ...from([4, 5], BEST)], 'follows 5', 'the other three are a majority'),
      election(from([1, 2], EMPTY, 'fresh'), 'leads', 'in a new cluster all are fresh, and #counts allows that', EMPTY),
    ]),
    randomRuns(seeds),
  ];
}

/** Servers 1 to `count` agree: first on server 1, which is the one in the scene, and then on 2. */
function tallies(size: number, count: number): Scene[] {
  const why = 'two groups of more than half of all servers always overlap. Smaller ones could each elect a leader';
  return range(1, Math.min(2, count)).map((candidate) => {
    const elected = candidate === 1 ? 'leads' : 'follows 2';
    const right = count >= majorityOf(size) ? elected : `votes for ${candidate}`;
    return election(from(range(2, count), vote(candidate, 2, '1:5')), right, why, vote(1, 2, '1:5'), size);
  });
}

function election(ballots: readonly Ballot[], right: string, why: string, own = OWN, size = 5): Scene {
  const describe = (each: Vote): string => `${each.leader} (epoch ${each.epoch}, zxid ${show(each.zxid)})`;
  const received = ballots.map(
    ([id, each, standing = 'voter']) =>
      `${id}${standing === 'voter' ? '' : ` (${standing})`} votes for ${describe(each)}`,
  );
  const server = own === EMPTY ? `${own.leader} (fresh)` : describe(own);
  return {
    given: `in a cluster of ${size}, server ${server} receives: ${received.join('; ') || 'nothing'}`,
    right,
    why,
    run: () => {
      const voter = serverWith(own, size);
      for (const [id, each, standing] of ballots) voter.receiveVote(id, structuredClone(each), standing);
      return decisionOf(voter);
    },
  };
}

function joinsEqualLeader(): Scene {
  return {
    given: 'server 3 restarts, and finds that server 1 leads with the same history',
    right: 'follows 1',
    why: 'a server never follows a worse history, so compareHistories must ignore the ids',
    run: () => {
      const server = serverWith(OWN, 5);
      server.receiveVote(1, { ...OWN, leader: 1 }, 'voter', 'leading');
      return decisionOf(server);
    },
  };
}

function serverWith({ leader: id, epoch, zxid: lastZxid }: Vote, size: number): SceneServer {
  return new SceneServer({ id, size, disk: { acceptedEpoch: epoch, currentEpoch: epoch, lastZxid } });
}

function decisionOf(server: SceneServer): string {
  // A server with a quorum first waits for the remaining votes.
  server.tick(DEFAULT_TICKS.settle);
  if (server.core.status.role === 'leading') return 'leads';
  const [followed] = server.takeSent('followerInfo');
  if (followed !== undefined) return `follows ${followed.to}`;
  return `votes for ${server.takeSent('notification').at(-1)?.vote.leader ?? 'nobody'}`;
}
