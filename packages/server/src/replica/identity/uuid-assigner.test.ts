import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { decodeCommand } from '@zkl/wire';
import { UuidAssigner, type UuidAssignerDependencies } from './uuid-assigner.ts';

const KNOWN = '00112233445566778899aabbccddeeff';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A leader of three without an id. Server 3 is away. */
function lead(more: Partial<UuidAssignerDependencies>) {
  const proposed: unknown[] = [];
  const namer = new UuidAssigner({
    membership: { peers: [2, 3] },
    hasUuid: () => false,
    knownElsewhere: () => undefined,
    peers: () => [{ id: 2, synced: true, counts: true } as never],
    send: () => undefined,
    keep: () => Promise.resolve(),
    onKept: () => undefined,
    propose: (operation) => proposed.push(decodeCommand(operation)?.command),
    ...more,
  });
  namer.begin();
  vi.advanceTimersByTime(2_000);
  namer.end();
  return proposed;
}

it('draws no id while a member is away', () => {
  expect(lead({})).toEqual([]);
});

it('takes the id that a member has already, though another one is away: that may be let in only then (world, seed 47)', () => {
  const id = new Uint8Array(Buffer.from(KNOWN, 'hex'));
  expect(lead({ knownElsewhere: () => KNOWN })).toEqual([expect.objectContaining({ kind: 'nameHistory', id })]);
});

it('goes on when a member was away for the moment in which the last one had kept the id', async () => {
  const proposed: unknown[] = [];
  const said: { readonly to: number; readonly id: Uint8Array }[] = [];
  let isAway = false;
  const namer = new UuidAssigner({
    membership: { peers: [2, 3] },
    hasUuid: () => false,
    knownElsewhere: () => undefined,
    peers: () => [2, ...(isAway ? [] : [3])].map((id) => ({ id, synced: true, counts: true }) as never),
    send: (to, { value }) => said.push({ to, id: value as Uint8Array }),
    keep: () => Promise.resolve(),
    onKept: () => undefined,
    propose: (operation) => proposed.push(decodeCommand(operation)?.command),
  });
  namer.begin();
  await vi.advanceTimersByTimeAsync(300);
  isAway = true;
  for (const { to, id } of said.slice(0, 2)) namer.onKept(to, id);
  isAway = false;
  expect(proposed).toEqual([]);
  await vi.advanceTimersByTimeAsync(300);
  expect(proposed).toEqual([expect.objectContaining({ kind: 'nameHistory' })]);
  namer.end();
});

it.each(['the leader', 'a member'])(
  'does not count it if %s stores a candidate that was replaced since',
  async (late) => {
    const stores: { readonly candidate: Uint8Array; readonly finish: () => void }[] = [];
    const propose = vi.fn();
    const assigner = new UuidAssigner({
      membership: { peers: [2] },
      hasUuid: () => false,
      knownElsewhere: () => undefined,
      peers: () => [{ id: 2, synced: true, counts: true } as never],
      send: () => undefined,
      keep: (candidate) => new Promise((finish) => stores.push({ candidate, finish })),
      onKept: () => undefined,
      propose,
    });
    for (let term = 0; term < 2; term++) {
      assigner.end();
      assigner.begin();
      vi.advanceTimersByTime(250);
    }
    const confirm = (own: number, theirs: number) => {
      stores[own]!.finish();
      assigner.onKept(2, stores[theirs]!.candidate);
      return vi.advanceTimersByTimeAsync(250);
    };
    await (late === 'the leader' ? confirm(0, 1) : confirm(1, 0));
    expect(propose).not.toHaveBeenCalled();
    await confirm(1, 1);
    expect(propose).toHaveBeenCalledOnce();
    assigner.end();
  },
);
