import { expect, it } from 'vitest';
import { ClusterView } from '../../replica/cluster-view.js';
import { whyNotReady } from './readiness.js';

it('names what keeps a server from being ready, from its start to its stop', () => {
  const view = new ClusterView();
  const following = { role: 'following', serving: true, epoch: 2, leader: 1 } as const;
  expect(whyNotReady(view, 'fresh')).toContain('starting');
  view.open();
  expect(whyNotReady(view, 'fresh')).toContain('not part of a quorum');
  view.update({ ...following, caughtUp: false });
  expect(whyNotReady(view, 'fresh')).toContain('catching up');
  view.update({ ...following, caughtUp: true });
  expect(whyNotReady(view, 'fresh')).toContain('does not count');
  expect(whyNotReady(view, 'damaged')).toContain('does not count');
  expect(whyNotReady(view, 'voter')).toBeUndefined();
  view.diverge(2);
  expect(whyNotReady(view, 'voter')).toContain('differs from that of the majority');
  view.stop();
  expect(whyNotReady(view, 'voter')).toContain('stopping');
});
