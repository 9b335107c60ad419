/**
 * Exercise 3. The protocol phases after an election correct many wrong results, so random runs
 * alone would pass a wrong solution.
 */
import type { Vote } from '@zkl/consensus';
import { DEFAULT_TICKS } from '../../../consensus/src/core/tick-timeouts.ts';
import { majorityOf, range, show, SIZES, zxid } from './notation.ts';
import { SceneServer } from './scene-server.ts';
import { randomRuns, scenes, type Scene, type Stage } from './scenes-and-random-runs.ts';

type Ballot = readonly [from: number, vote: Vote];

const NOBODY = 0;

/** Without further arguments, the vote has the same history as the server in the scene. */
const vote = (leader: number, epoch = 2, last = '1:5'): Vote => ({ leader, epoch, zxid: zxid(last) });
const votes = (from: number, ...given: Parameters<typeof vote>): Ballot => [from, vote(...given)];
const stands = (id: number, epoch?: number, last?: string): Ballot => votes(id, id, epoch, last);

const OWN = vote(3);
const UNHEARD = 'it does not hear 5 itself, so 5 may be dead or out of its reach (rule 2)';

/** The stages follow the order of the student's functions. None needs a later function. */
export function gradeElection(seeds: number): Stage[] {
  return [
    scenes(
      'a server stands only while it hears a majority',
      SIZES.flatMap((size) => range(1, size).map((count) => hears(count, size))),
    ),
    scenes('only servers that could vote for it count', supportScenes()),
    scenes('it votes for the best server that stands', bestCandidateScenes()),
    scenes('it must hear that server itself', relayedVoteScenes()),
    scenes('the better history wins', historyScenes()),
    randomRuns(seeds),
  ];
}

/** The server with the highest id hears `count` servers, including itself. */
function hears(count: number, size: number): Scene {
  const ballots = range(1, count - 1).map((id) => votes(id, NOBODY));
  const tally = `it and the servers that it hears are ${count} of ${size}`;
  if (count < majorityOf(size)) {
    const why = `${tally}, so it cannot win. It would only take votes from a server that can`;
    return election(ballots, 'votes for nobody', why, vote(size), size);
  }
  return election(ballots, size === 1 ? 'leads' : 'stands', `${tally}, which is a majority`, vote(size), size);
}

function supportScenes(): Scene[] {
  const taken = 'server 2 has a better vote, and will not change it for 3. That leaves two of five';
  return [
    election([votes(1, NOBODY), votes(2, 5)], 'votes for nobody', taken),
    election([stands(1), stands(2)], 'stands', 'both will change their votes when they hear of a better candidate'),
    election([votes(1, 3), votes(2, 3)], 'leads', 'a server that already votes for it counts too'),
    election([votes(2, NOBODY), votes(4, NOBODY)], 'stands', 'a server with a higher id may be unable to win itself'),
    election([votes(1, NOBODY), votes(2, 5), votes(4, NOBODY)], 'stands', 'servers 1, 3 and 4 are a majority'),
  ].map((scene) => ({ ...scene, whyOf: (yours) => (yours === 'votes for 5' ? UNHEARD : undefined) }));
}

function bestCandidateScenes(): Scene[] {
  const tie = 'with equal histories, all servers must prefer the same candidate, whichever they hear first';
  return [
    election([stands(5)], 'votes for 5', 'a server that does not stand still votes'),
    election([stands(2)], 'votes for 2', 'server 3 hears too few to stand, so 2 is the only candidate'),
    election([stands(1), stands(2), stands(4)], 'votes for 4', 'a server that stands still votes for a better one'),
    election([stands(4), stands(5)], 'votes for 5', tie),
    election([stands(5), stands(4)], 'votes for 5', tie),
    election([votes(4, 5), stands(5)], 'follows 5', 'with the vote of 3, a majority votes for 5'),
  ];
}

function relayedVoteScenes(): Scene[] {
  const withdrawn = 'a server stands only while it votes for itself, and 5 does not';
  return [
    election([votes(1, 5), votes(2, 5)], 'votes for nobody', UNHEARD),
    election([votes(1, 5), stands(4)], 'votes for 4', UNHEARD),
    election([votes(1, 5), votes(5, NOBODY)], 'votes for nobody', withdrawn),
    election([votes(1, 5), votes(5, 4), stands(4)], 'follows 4', withdrawn),
  ];
}

function historyScenes(): Scene[] {
  const longer = 'within one adopted epoch, the later zxid may be a committed write';
  const adopted = 'the leader of the later epoch had every committed write. What its history lacks was never committed';
  const refused = 'server 2 never votes for a history that is behind its own. That leaves two of five';
  const against = (rival: Ballot, right: string, why: string): Scene => election([rival, votes(2, NOBODY)], right, why);
  return [
    against(stands(1, 2, '1:6'), 'votes for 1', longer),
    against(stands(4, 2, '1:4'), 'stands', longer),
    against(stands(1, 2, '1:10'), 'votes for 1', longer),
    against(stands(1, 2, '2:1'), 'votes for 1', longer),
    against(stands(1, 3, '1:4'), 'votes for 1', adopted),
    against(stands(1, 10, '1:5'), 'votes for 1', adopted),
    against(stands(4, 1, '1:4000000000'), 'stands', adopted),
    against(stands(4, 1, '2:1'), 'stands', adopted),
    election([votes(1, NOBODY), votes(2, NOBODY, 2, '1:6')], 'votes for nobody', refused),
    election([stands(4, 2, '1:4')], 'votes for nobody', 'server 4 lacks 1:5, which may be a committed write'),
    election([votes(1, NOBODY, 2, '1:9'), stands(4)], 'votes for 4', 'server 1 does not stand, whatever its history'),
    joinsEqualLeader(),
  ];
}

function election(ballots: readonly Ballot[], right: string, why: string, own = OWN, size = 5): Scene {
  const isTie = ballots.every(([, each]) => historyOf(each) === historyOf(own));
  const detail = (each: Vote): string => (isTie ? '' : ` (${historyOf(each)})`);
  const heard = ballots.map(([id, each]) => `${id} ${describeVote(id, each)}${detail(each)}`);
  const cluster = `in a cluster of ${size}${isTie ? ' with equal histories' : ''}`;
  return {
    given: `${cluster}, server ${own.leader}${detail(own)} hears${heard.length > 0 ? `: ${heard.join('; ')}` : ' nothing'}`,
    right,
    why,
    run: () => {
      const server = serverWith(own, size);
      for (const [id, each] of ballots) server.receiveVote(id, structuredClone(each));
      return decisionOf(server, own.leader);
    },
  };
}

function historyOf({ epoch, zxid: last }: Vote): string {
  return `epoch ${epoch}, zxid ${show(last)}`;
}

function describeVote(id: number, { leader }: Vote): string {
  return leader === id ? 'stands' : `votes for ${leader === NOBODY ? 'nobody' : leader}`;
}

function joinsEqualLeader(): Scene {
  return {
    given: 'server 3 restarts, and finds that server 1 leads with the same history',
    right: 'follows 1',
    why: 'a server never follows a worse history, so compareHistories must ignore the ids',
    run: () => {
      const server = serverWith(OWN, 5);
      server.receiveVote(1, { ...OWN, leader: 1 }, 'voter', 'leading');
      return decisionOf(server, OWN.leader);
    },
  };
}

function serverWith({ leader: id, epoch, zxid: lastZxid }: Vote, size: number): SceneServer {
  return new SceneServer({ id, size, disk: { acceptedEpoch: epoch, currentEpoch: epoch, lastZxid } });
}

function decisionOf(server: SceneServer, id: number): string {
  // A server with a quorum first waits for the remaining votes.
  server.tick(DEFAULT_TICKS.settle);
  if (server.core.status.role === 'leading') return 'leads';
  const [followed] = server.takeSent('followerInfo');
  if (followed !== undefined) return `follows ${followed.to}`;
  return describeVote(id, server.takeSent('notification').at(-1)?.vote ?? vote(NOBODY));
}
