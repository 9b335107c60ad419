/** Exercise 6: the epoch that a leader stores, and what a follower stores and replies. */
import { zxid } from './notation.ts';
import { SceneServer } from './scene-server.ts';
import { randomRuns, scenes, type Scene, type Stage } from './scenes-and-random-runs.ts';

const PROMISED = 5;
const diskWith = (currentEpoch: number) => ({ acceptedEpoch: PROMISED, currentEpoch, lastZxid: zxid('2:7') });

export function gradeEpoch(seeds: number): Stage[] {
  const older = 'the leader of epoch 5 relies on the promise that no older leader gets help';
  const forgets = 'a server that forgets its promise can give the same epoch to a second leader';
  const again = 'this may be its own leader, which it must rejoin, or a second one, which must not count it';
  return [
    scenes('the epoch is new', [[8], [5], [4, 8], [10, 9], [4, 3], [6, 40, 7, 6], []].map(chooses)),
    scenes(
      'a promise survives a power cut',
      [6, 10].flatMap((epoch) => responds(epoch, `stores promise ${epoch}, and sends a reply that counts`, forgets)),
    ),
    scenes(
      'an older epoch is refused',
      [4, 3, 2].flatMap((epoch) => responds(epoch, 'keeps promise 5, and leaves', older)),
    ),
    scenes(
      'an epoch is promised only once',
      responds(5, 'keeps promise 5, and sends a reply that does not count', again),
    ),
    randomRuns(seeds),
  ];
}

function chooses(promised: readonly number[]): Scene {
  const highest = Math.max(PROMISED, ...promised);
  const right = `chooses an epoch above ${highest}`;
  return {
    given: `a leader has promised epoch ${PROMISED}, and adopted epoch 3. The others have promised [${promised.join(', ')}]`,
    right,
    why: 'a server that got a promise may have led that epoch, and used its zxids',
    run: () => {
      const leader = new SceneServer({ size: 2 * promised.length + 1, disk: diskWith(3) });
      leader.winElection();
      for (const [index, acceptedEpoch] of promised.entries())
        leader.receive(leader.peers[index]!, { kind: 'followerInfo', acceptedEpoch, standing: 'voter' });
      leader.finishWrites();
      return leader.disk.acceptedEpoch > highest ? right : `chooses epoch ${leader.disk.acceptedEpoch}`;
    },
  };
}

function responds(epoch: number, right: string, why: string): Scene[] {
  return [3, PROMISED].map((adopted) => ({
    given: `a follower has promised epoch ${PROMISED}, and adopted epoch ${adopted}. A leader announces epoch ${epoch}`,
    right,
    why,
    run: () => {
      const follower = new SceneServer({ disk: diskWith(adopted) });
      follower.meetLeader(epoch);
      follower.finishWrites();
      const stored = follower.disk.acceptedEpoch;
      const actions: string[] = follower.takeSent('ackEpoch').map(({ counts, disk }) => {
        if (!counts) return 'sends a reply that does not count';
        return `sends a reply that counts${disk.acceptedEpoch < stored ? ' before the promise is on disk' : ''}`;
      });
      if (follower.isLooking) actions.push('leaves');
      return `${stored === PROMISED ? 'keeps' : 'stores'} promise ${stored}, and ${actions.join(', and ') || 'does nothing'}`;
    },
  }));
}
