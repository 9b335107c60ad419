import type { ServerId } from '@zkl/consensus';
import { afterEach, describe, expect, it } from 'vitest';
import { formatAddress, type MemberAddress } from '../../options/parse-member-addresses.ts';
import { RecordedEvents, TestCluster, until } from '../../testing/peer-cluster.ts';
import { EMPTY_HANDSHAKE_HOOKS } from '../connection/empty-handshake-hooks.ts';
import type { HandshakeInfo } from '../messages/handshake-info.ts';
import type { TcpPeerTransportOptions } from '../transport-options.ts';

const LIMITS = { pingIntervalMs: 20, silentIntervalsMax: 1_000, redialMinMs: 5, redialMaxMs: 20 };
let cluster = new TestCluster(LIMITS);
afterEach(async () => {
  await cluster.close();
  cluster = new TestCluster(LIMITS);
});

interface Listed {
  readonly id: ServerId;
  readonly address: MemberAddress;
}

const mapOf = (servers: readonly Listed[]) => new Map(servers.map(({ id, address }) => [id, address]));

/** A listening transport that reports its address and its member list, as a server does. */
async function serverOf(id: ServerId, options: Partial<TcpPeerTransportOptions> = {}, empty = false) {
  let info: Partial<HandshakeInfo> = {};
  const localInfo = (to: ServerId, isQuery: boolean): HandshakeInfo => ({
    ...EMPTY_HANDSHAKE_HOOKS.localInfo(to, isQuery),
    ...info,
    address: formatAddress(peer.port.address),
    logRecovered: true,
    empty,
  });
  const hooks = { ...EMPTY_HANDSHAKE_HOOKS, localInfo };
  const peer = await cluster.add(id, { members: new Map(), acceptsNewMembers: true, hooks, ...options });
  const events = new RecordedEvents();
  await peer.transport.start(events);
  return {
    ...peer,
    address: peer.port.address,
    events,
    /** @param counter - The counter of the list's zxid. Undefined for a configured list. */
    list(servers: readonly Listed[], counter?: number): void {
      const membersZxid = counter === undefined ? undefined : { epoch: 1, counter };
      const own = servers.find((server) => server.id === id);
      info = {
        members: servers.map((server) => server.id),
        membersZxid,
        listedAddress: own ? formatAddress(own.address) : '',
      };
      peer.transport.setMembers(mapOf(servers), membersZxid);
    },
  };
}

type Server = Awaited<ReturnType<typeof serverOf>>;

const untilLinked = (a: Server, b: Server) => until(() => a.events.up.has(b.id) && b.events.up.has(a.id));

async function untilRefused(server: Server, by: Server, code: string): Promise<void> {
  await until(() => server.transport.lastError(by.id)?.code === code);
  expect(by.events.log).toEqual([]);
}

/** Resolves after the transport has checked its sessions a few times. */
async function afterPings({ transport }: Server): Promise<void> {
  let pings = 0;
  transport.on('ping', () => (pings += 1));
  await until(() => pings >= 5);
}

describe('a new member list', () => {
  it('closes no connection, and stops dialling a removed member once that has gone', async () => {
    const [one, two, three] = [await serverOf(1), await serverOf(2), await serverOf(3)];
    for (const server of [one, two, three]) server.list([one, two, three], 3);
    await Promise.all([untilLinked(one, two), untilLinked(one, three)]);
    // A server that replays the log passes through lists with outdated addresses.
    one.list([one, { id: 2, address: three.address }], 2);
    await afterPings(one);
    expect(one.events.log.toSorted()).toEqual(['up 2', 'up 3']);

    await three.transport.stop();
    await until(() => !one.events.up.has(3) && one.transport.lastError(3) === undefined);
    expect(one.events.up).toEqual(new Set([2]));
  });

  it('disconnects a removed server when it gives that id to another one', async () => {
    const [one, former, successor] = [await serverOf(1), await serverOf(3), await serverOf(3)];
    one.list([one], 2);
    former.list([one, former], 1);
    await untilLinked(one, former);
    for (const server of [one, successor]) server.list([one, successor], 3);
    await untilLinked(one, successor);
    expect(one.events.log).toEqual(['up 3', 'lost 3', 'up 3']);
  });

  it('warns of a new member that cannot be reached only after it has had time to start', async () => {
    const patient = await serverOf(1, { limits: { ...LIMITS, handshakeTimeoutMs: 60_000 } });
    const impatient = await serverOf(2, { limits: { ...LIMITS, handshakeTimeoutMs: 100, probeTimeoutMs: 50 } });
    const absent = await serverOf(3);
    await absent.port.close({ graceMs: 0 });
    const levels = ({ logger }: Server) => logger.of('peer_dial_failed').map(({ level }) => level);
    for (const server of [patient, impatient]) server.list([server, absent], 1);
    await until(() => levels(impatient).includes('warn') && levels(patient).length > 0);
    expect(levels(patient)).not.toContain('warn');
  });

  it('has a configured address as its fallback', async () => {
    const [two, three] = [await serverOf(2), await serverOf(3)];
    const one = await serverOf(1, { configured: mapOf([two]) });
    for (const server of [one, two]) server.list([one, { id: 2, address: three.address }], 1);
    await untilLinked(one, two);
    expect((await one.transport.queryPeers(5_000)).get(2)?.address).toBe(formatAddress(two.address));
  });
});

it('connects to a member that has missed a change, at a corrected configured address', async () => {
  const [two, gone] = [await serverOf(2), await serverOf(9)];
  const one = await serverOf(1, { configured: mapOf([two]) });
  one.list([one, { id: 2, address: gone.address }], 2);
  two.list([one, { id: 2, address: gone.address }], 1);
  await untilLinked(one, two);
});

describe('a server dials back', () => {
  it('a leader that lists it, while it has no list', async () => {
    const [leader, joiner] = [await serverOf(1), await serverOf(4, {}, true)];
    leader.list([leader, joiner], 1);
    await untilLinked(leader, joiner);
    expect(joiner.transport.infoOf(1)?.membersZxid).toEqual({ epoch: 1, counter: 1 });
  });

  it('a server that was removed', async () => {
    const [leader, removed] = [await serverOf(1), await serverOf(2)];
    leader.list([leader], 2);
    removed.list([leader, removed], 1);
    await untilLinked(leader, removed);
  });

  it('a member that has moved according to a later list', async () => {
    const [moved, returning, former] = [await serverOf(2), await serverOf(3), await serverOf(9)];
    returning.list([{ id: 2, address: former.address }, returning], 1);
    moved.list([moved, returning], 2);
    await untilLinked(moved, returning);
  });
});

describe('a server does not connect', () => {
  it("to a process that merely reports a member's id", async () => {
    const [one, real, copy] = [await serverOf(1), await serverOf(2), await serverOf(2)];
    await real.transport.stop();
    one.list([one, real], 2);
    copy.list([one, copy], 2);
    await until(() => [...one.sockets.values()].includes(2));
    await afterPings(one);
    expect([copy.sockets.size, one.events.log]).toEqual([0, []]);
  });

  it('to an empty server at the address that a member has left', async () => {
    const [moved, empty] = [await serverOf(2), await serverOf(2, {}, true)];
    const one = await serverOf(1, { configured: mapOf([empty]) });
    await moved.transport.stop();
    one.list([one, moved], 1);
    empty.list([one, empty]);
    await untilRefused(empty, one, 'DUPLICATE_SERVER');
  });

  it('to such a server by dialling it, which would lock out the member when it returns', async () => {
    const [moved, empty, former] = [await serverOf(2), await serverOf(2, {}, true), await serverOf(9)];
    const one = await serverOf(1, { configured: mapOf([empty]) });
    one.list([one, { id: 2, address: former.address }], 1);
    await untilRefused(one, empty, 'DUPLICATE_SERVER');
    moved.list([one, moved], 2);
    await untilLinked(one, moved);
  });

  it.each([undefined, 1])('to the former owner of an id, which has data (its list: %s)', async (counter) => {
    const [successor, former] = [await serverOf(3), await serverOf(3)];
    const one = await serverOf(1, { configured: mapOf([former]) });
    await successor.transport.stop();
    one.list([one, successor], 2);
    former.list([one, former], counter);
    await untilRefused(former, one, 'DUPLICATE_SERVER');
    expect(former.transport.lastError(1)?.message).toContain('zkl members remove 3');
  });

  it('to an unlisted server while no log has a member list', async () => {
    const [one, unlisted] = [await serverOf(1), await serverOf(2)];
    unlisted.list([one, unlisted]);
    await untilRefused(unlisted, one, 'UNKNOWN_SERVER');
  });

  it('to an unlisted server with a wrong secret', async () => {
    const [one, unlisted] = [await serverOf(1), await serverOf(2, { secret: 'another secret' })];
    for (const server of [one, unlisted]) server.list([one, unlisted], 1);
    await untilRefused(unlisted, one, 'BAD_PROOF');
  });

  it.each([undefined, 1])('to anybody who is not configured if it has no secret (logged list: %s)', async (counter) => {
    const single = await serverOf(1, { secret: undefined, acceptsNewMembers: false });
    const unlisted = await serverOf(2, { secret: undefined });
    single.list(counter === undefined ? [single] : [single, unlisted], counter);
    unlisted.list([single, unlisted], 2);
    await untilRefused(unlisted, single, 'UNKNOWN_SERVER');
  });
});
