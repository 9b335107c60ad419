import { describe, expect, it } from 'vitest';
import { memberListOf } from '../../testing/test-member-lists.ts';
import { planAnnouncement, planRemoval, type Applicant } from './plan-change.ts';

const LIST = { ...memberListOf([[1, 2, 3]], [4]), highestId: 6 };
const APPLICANT = { superseded: [], wantsVote: true, hasData: false, isFormerOwner: () => false };

type Connected = ReturnType<Applicant['connectedAs']>;

function announce(id: number, address: string, more: Partial<Applicant> & { connected?: Connected } = {}, list = LIST) {
  const connectedAs = (): Connected => more.connected ?? 'none';
  return planAnnouncement(list, true, { ...APPLICANT, id, address, connectedAs, ...more });
}

describe('planAnnouncement', () => {
  it('adds a server without an id as an observer, under an id that no server has had', () => {
    const members = [...LIST.members, { id: 7, address: 'localhost:8000', wantsVote: true }];
    expect(announce(0, 'localhost:8000')).toEqual({ kind: 'change', id: 7, voters: [1, 2, 3], members, removed: [] });
  });

  it('gives a server without an id that of the member at its address, unless that one runs', () => {
    expect(announce(0, 'LOCALHOST:7002')).toEqual({ kind: 'done', id: 2 });
    expect(announce(0, 'localhost:7002', { connected: 'other' }).kind).toBe('retry');
  });

  it('takes a removed server back under its id, but not at the address of a member', () => {
    expect(announce(5, 'localhost:7005')).toMatchObject({ kind: 'change', id: 5, voters: [1, 2, 3] });
    expect(announce(5, 'localhost:7004').kind).toBe('refused');
    expect(announce(5, 'localhost:7005', { connected: 'other' }).kind).toBe('retry');
  });

  it('lets members swap addresses, and gives an address that is listed twice to no empty server', () => {
    const first = announce(3, 'localhost:7002', { hasData: true });
    if (first.kind !== 'change') throw new Error(JSON.stringify(first));
    const list = { ...LIST, members: first.members };
    expect(announce(3, 'localhost:7002', { hasData: true }, list)).toEqual({ kind: 'done', id: 3 });
    expect(announce(0, 'localhost:7002', {}, list).kind).toBe('retry');
    expect(announce(2, 'localhost:7003', { hasData: true }, list)).toMatchObject({ kind: 'change', id: 2 });
    const connectedAs = (id: number): Connected => (id === 2 ? 'other' : 'none');
    expect(announce(3, 'localhost:7002', { hasData: true, connectedAs }).kind).toBe('refused');
    expect(announce(3, 'localhost:7002', { hasData: false }).kind).toBe('refused');
  });

  it.each([
    { hasData: true, connected: 'none', kind: 'change' },
    { hasData: false, connected: 'applicant', kind: 'change' },
    { hasData: true, connected: 'other', kind: 'retry' },
    { hasData: false, connected: 'none', kind: 'refused' },
  ] as const)('moves a member with data: $hasData, connected: $connected -> $kind', ({ kind, ...applicant }) => {
    expect(announce(2, 'localhost:8000', applicant).kind).toBe(kind);
  });

  it('leaves its vote to a voter that no longer wants one', () => {
    const plan = announce(2, 'localhost:7002', { wantsVote: false });
    expect(plan).toMatchObject({ voters: [1, 2, 3] });
    expect(plan).toHaveProperty(['members', 3], { id: 2, address: 'localhost:7002', wantsVote: false });
  });

  it('logs the configured list for a server that needs one, although nothing changes', () => {
    const applicant = { ...APPLICANT, id: 0, address: 'localhost:7002' };
    expect(planAnnouncement(LIST, false, { ...applicant, connectedAs: () => 'none' })).toMatchObject({
      kind: 'change',
      id: 2,
    });
  });

  it('does not mix loopback with other addresses, except while members move', () => {
    expect(announce(0, 'db5.example:7001')).toHaveProperty('message', expect.stringContaining('advertise on server 1'));
    expect(announce(2, 'db2.example:7001', { hasData: true }).kind).toBe('change');
  });

  it('moves no member to loopback while others are on other machines', () => {
    const remote = { ...LIST, members: LIST.members.map((one) => ({ ...one, address: `db${one.id}.example:7001` })) };
    const plan = announce(2, 'localhost:7002', { hasData: true }, remote);
    expect(plan).toHaveProperty('message', expect.stringContaining('advertise on server 2'));
  });

  it('keeps to the limits on members and ids', () => {
    const full = memberListOf([Array.from({ length: 31 }, (_, at) => at + 1)]);
    expect(announce(0, 'localhost:8000', {}, full)).toHaveProperty('message', expect.stringContaining('at most 31'));
    expect(announce(0, 'localhost:8000', {}, { ...LIST, highestId: 65_535 }).kind).toBe('refused');
  });
});

describe('planRemoval', () => {
  it('ignores ids that are not members', () => {
    expect(planRemoval(LIST, [5], [])).toEqual({ kind: 'done', id: 0 });
    expect(planRemoval(LIST, [3, 5, 3], [])).toMatchObject({ voters: [1, 2], removed: [3] });
  });

  it('gives the votes to ready observers in the same change', () => {
    expect(planRemoval(LIST, [3], [1, 2, 3, 4])).toMatchObject({ voters: [1, 2, 4] });
    expect(planRemoval(LIST, [1, 2, 3], [1, 2, 3, 4])).toMatchObject({ voters: [4], removed: [1, 2, 3] });
  });

  it('leaves no cluster without a voter', () => {
    expect(planRemoval(LIST, [1, 2, 3], []).kind).toBe('retry');
    expect(planRemoval(LIST, [1, 2, 3, 4], [4]).kind).toBe('refused');
  });
});
