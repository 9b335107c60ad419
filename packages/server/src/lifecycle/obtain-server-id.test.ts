import { expect, it, onTestFinished } from 'vitest';
import { silentLogger } from '../base/logging/logger.ts';
import { obtainServerId } from './obtain-server-id.ts';
import { formatAddress } from '../options/parse-member-addresses.ts';
import { resolveOptions } from '../options/resolve-options.ts';
import type { MemberReply } from '../peer/messages/member-request.ts';
import type { ServerDependencies } from '../compose/server-dependencies.ts';
import { RecordedEvents, TestCluster } from '../testing/peer-cluster.ts';

const peerSecret = 'the secret of all servers';

/** Joins a leader that gives these replies in turn, and then repeats the last. */
async function joinWith(replies: MemberReply[], stored?: number, timeoutMs?: number) {
  const cluster = new TestCluster();
  onTestFinished(() => cluster.close());
  const { transport, port } = await cluster.add(1, { secret: peerSecret, acceptsNewMembers: true });
  transport.on('memberRequest', (_from, _request, reply) => reply(replies.length > 1 ? replies.shift()! : replies[0]!));
  await transport.start(new RecordedEvents());
  const options = resolveOptions({ clusterId: 'test', join: formatAddress(port.address), peerSecret });
  let listening = 0;
  const dependencies: ServerDependencies = {
    storedServerId: async () => stored,
    listen: async () => {
      listening += 1;
      return { address: options.ownAddress, close: () => void (listening -= 1) };
    },
  };
  const result = await obtainServerId(options, silentLogger, dependencies, timeoutMs).catch((error: unknown) => error);
  expect(listening).toBe(0);
  return result;
}

const busy: MemberReply = { kind: 'retry', message: 'a change is in progress' };

it('repeats the announcement until the leader has assigned an id', { tags: 'slow' }, async () => {
  expect(await joinWith([busy, { kind: 'unknown', message: '' }, { kind: 'done', id: 4 }])).toBe(4);
});

it('asks nobody if the data directory has an id', async () => {
  expect(await joinWith([{ kind: 'done', id: 4 }], 7)).toBe(7);
});

it('gives up with the last reason', async () => {
  expect(await joinWith([busy], undefined, 1)).toMatchObject({
    code: 'CONFIGURATION',
    message: expect.stringMatching(/^cannot join the cluster within .*: a change is in progress$/) as string,
  });
});
