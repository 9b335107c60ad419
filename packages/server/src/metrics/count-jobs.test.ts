import { ZnodeStateMachine } from '@zkl/state-machine';
import { expect, it } from 'vitest';
import { countJobs } from './count-jobs.ts';

it('has no count on a server that is elected while it loads a snapshot', async () => {
  const state = new ZnodeStateMachine();
  expect(await countJobs(state, () => true)).toMatchObject({ jobs: 0 });
  state.discardZnodes();
  expect(await countJobs(state, () => true)).toBeUndefined();
});
