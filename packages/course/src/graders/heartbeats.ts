/** Exercise 5. Random runs require progress only after all repairs, so they miss most mistakes. */
import { ZXID_ZERO } from '@zkl/consensus';
import { majorityOf, range, SIZES } from './notation.ts';
import { LEADER, SceneServer } from './scene-server.ts';
import { randomRuns, scenes, type Scene, type Stage } from './scenes-and-random-runs.ts';

interface Timing {
  readonly heartbeat: number;
  readonly election: number;
}

const TIMINGS: readonly Timing[] = [
  { heartbeat: 4, election: 20 },
  { heartbeat: 7, election: 15 },
];
/** Later than two timeouts, and close below 100, where ticks sort differently as text. */
const FAULT_AT = 93;
const END = 140;

export function gradeHeartbeats(seeds: number): Stage[] {
  const losses = (size: number, left: number): Scene[] =>
    (size === 3 ? TIMINGS : TIMINGS.slice(0, 1)).flatMap((ticks) => [
      leads(ticks, size, size - left, 'frozen'),
      leads(ticks, size, size - left, 'killed'),
    ]);
  return [
    scenes(
      'a follower gives up on a silent leader',
      TIMINGS.flatMap((ticks) => [0, 0.5, 0.999].map((random) => follows(ticks, random))),
    ),
    scenes(
      'a leader stays while it hears a majority',
      SIZES.flatMap((size) => losses(size, majorityOf(size))),
    ),
    scenes('a leader steps down without a majority', [
      ...SIZES.filter((size) => size > 1).flatMap((size) => losses(size, majorityOf(size) - 1)),
      ...losses(5, 1),
    ]),
    scenes('an idle leader sends heartbeats', TIMINGS.map(pings)),
    randomRuns(seeds),
  ];
}

function follows(ticks: Timing, random: number): Scene {
  const [earliest, latest] = [FAULT_AT + ticks.election, FAULT_AT + 2 * ticks.election];
  const right = `gives up at a tick from ${earliest} to ${latest}`;
  return {
    given: `electionTicks is ${ticks.election}, random() is ${random}, and the leader pings until tick ${FAULT_AT}`,
    right,
    why: 'a shorter wait replaces a leader because of one late ping, and a longer one prolongs every outage',
    run: () => {
      const follower = new SceneServer({ ticks, random });
      follower.follow(1);
      for (const now of range(1, END)) {
        follower.tick();
        if (follower.isLooking) return now >= earliest && now <= latest ? right : `gives up at tick ${now}`;
        if (now <= FAULT_AT) follower.receive(LEADER, { kind: 'ping', barrier: now, committed: ZXID_ZERO });
      }
      return `still waits at tick ${END}`;
    },
  };
}

function leads(ticks: Timing, size: number, lost: number, fault: 'frozen' | 'killed'): Scene {
  const noticedAt = FAULT_AT + (fault === 'killed' ? 1 : ticks.election);
  return {
    given: `electionTicks is ${ticks.election}. All followers respond until tick ${FAULT_AT}. Then ${lost} of ${size} servers ${lost === 1 ? 'is' : 'are'} ${fault}`,
    right: size - lost >= majorityOf(size) ? 'keeps leading' : `steps down at tick ${noticedAt}`,
    why: 'it can commit only with more than half of all servers, including itself. A follower counts while it is connected, and its last message is less than electionTicks old',
    run: () => {
      const leader = new SceneServer({ size, ticks });
      leader.lead();
      // Odd ids fail first, so that the failed followers are not all at one end of `heardAt`.
      const peers = leader.peers.toSorted((a, b) => (b % 2) - (a % 2));
      for (const now of range(1, END)) {
        const healthy = now <= FAULT_AT ? peers : peers.slice(lost);
        tickWithPongs(leader, (now - FAULT_AT) % ticks.heartbeat === 0 ? healthy : []);
        // A single server is elected again in the same turn, but does not serve yet.
        if (!leader.core.status.serving) return `steps down at tick ${now}`;
        if (now === FAULT_AT && fault === 'killed')
          for (const peer of peers.slice(0, lost)) leader.turn({ kind: 'peerLost', peer });
      }
      return 'keeps leading';
    },
  };
}

function pings(ticks: Timing): Scene {
  const electedAt = 10;
  const due = range(0, 3).map((count) => electedAt + 1 + count * ticks.heartbeat);
  return {
    given: `heartbeatTicks is ${ticks.heartbeat}. A server is elected at tick ${electedAt}, long after its last ping`,
    right: `pings at ticks ${due.join(', ')}`,
    why: 'several pings must fit into one timeout, so that one may be late. More only load the network',
    run: () => {
      const leader = new SceneServer({ ticks });
      leader.tick(electedAt);
      leader.lead();
      const pingedAt: number[] = [];
      for (const now of range(electedAt + 1, END)) {
        tickWithPongs(leader, leader.peers);
        if (leader.takeSent('ping').length > 0) pingedAt.push(now);
      }
      return pingedAt.length === 0 ? 'never pings' : `pings at ticks ${pingedAt.slice(0, due.length).join(', ')}`;
    },
  };
}

function tickWithPongs(leader: SceneServer, peers: readonly number[]): void {
  leader.tick();
  for (const peer of peers) leader.receive(peer, { kind: 'pong', barrier: 0 });
}
