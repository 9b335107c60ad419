import { expect, it } from 'vitest';
import { ClusterView } from './cluster-view.ts';

const own = new Uint8Array(16).fill(0x41);
const other = new Uint8Array(16).fill(0x9f);

function viewOf(id: Uint8Array | undefined): ClusterView {
  const view = new ClusterView({ clusterUuids: () => ({ id, parent: undefined }) });
  return view;
}

it('refuses whoever knows another history, names both, and says that nothing was applied', () => {
  const failure = viewOf(own).otherThan(other);
  expect(failure).toMatchObject({ code: 'OTHER_HISTORY', outcome: 'rejected', retryable: true, history: own });
  expect(failure?.message).toContain('9f'.repeat(16));
  expect(failure?.message).toContain('41'.repeat(16));
});

it('a client that knows no history is served everywhere', () => {
  expect(viewOf(own).otherThan(new Uint8Array(0))).toBeUndefined();
  expect(viewOf(own).otherThan(undefined)).toBeUndefined();
  expect(viewOf(undefined).otherThan(new Uint8Array(0))).toBeUndefined();
  expect(viewOf(own).otherThan(own.slice())).toBeUndefined();
});

it('does not serve whoever knows a history while its own data have no name: they may be of another one', () => {
  let own: Uint8Array | undefined = undefined;
  const view = new ClusterView({ clusterUuids: () => ({ id: own, parent: undefined }) });
  expect(view.otherThan(other)).toMatchObject({ code: 'NOT_SYNCED', outcome: 'rejected', retryable: true });
  own = other;
  expect(view.otherThan(other)).toBeUndefined();
});

it('says what is wrong with what is no id', () => {
  expect(viewOf(own).otherThan(new Uint8Array(3))).toMatchObject({
    code: 'BAD_ARGUMENTS',
    message: 'A cluster UUID has 16 bytes, not 3.',
  });
});
