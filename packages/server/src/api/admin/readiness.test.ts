import { expect, it } from 'vitest';
import { ClusterView } from '../../replica/cluster-view.ts';
import { whyNotCounting } from './readiness.ts';

it('names what keeps a server from being ready, from its start to its stop', () => {
  const view = new ClusterView();
  const following = { role: 'following', serving: true, epoch: 2, leader: 1 } as const;
  expect(whyNotCounting(view, 'fresh')).toContain('starting');
  view.open();
  expect(whyNotCounting(view, 'fresh')).toContain('not part of a quorum');
  view.update({ ...following, caughtUp: false });
  expect(whyNotCounting(view, 'fresh')).toContain('catching up');
  view.update({ ...following, caughtUp: true });
  expect(whyNotCounting(view, 'fresh')).toContain('does not count');
  expect(whyNotCounting(view, 'damaged')).toContain('does not count');
  expect(whyNotCounting(view, 'voter')).toBeUndefined();
  view.diverge(2);
  expect(whyNotCounting(view, 'voter')).toContain('differs from that of the majority');
  view.stop();
  expect(whyNotCounting(view, 'voter')).toContain('stopping');
});
