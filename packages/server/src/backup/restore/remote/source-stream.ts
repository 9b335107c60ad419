/**
 * A restore from backups that only another host can read. In Kubernetes, the backup volume and a
 * server's volume may be in different zones, so that no pod can mount both. One side reads and
 * verifies the source as any restore does, and sends the resulting state. The other side needs no
 * disk space for backups, and every kind of source works.
 *
 * The stream is one line of JSON, and then a snapshot. Both sides run the same release.
 */
import { randomInt } from 'node:crypto';
import { ZnodeStateMachine } from '@zkl/state-machine';
import type { ClusterLimits, LevelPlan } from '@zkl/wire';
import type { MemberAddress } from '../../../options/parse-member-addresses.ts';
import { hexOf } from '../../../replica/generate-ids.ts';
import { idOf } from '../../backup-file.ts';
import type { Source } from '../source-state.ts';

interface Head {
  readonly source: Omit<Source, 'state' | 'members'>;
  readonly members: [number, MemberAddress][];
  readonly digest: string;
  /** This and the next fields are not in a snapshot of feature level 0. */
  readonly firstLimits: ClusterLimits;
  readonly plan: LevelPlan;
  readonly historyId: string | undefined;
  readonly parentId: string | undefined;
}

const NEWLINE = 0x0a;

export function* encodeSource({ state, members, ...source }: Source): Generator<Buffer, void> {
  const { digest, firstLimits, rules } = state;
  const [historyId, parentId] = [rules.historyId, rules.parentId].map((id) => id && hexOf(id));
  const head: Head = { source, members: [...members], digest, firstLimits, plan: rules.plan, historyId, parentId };
  yield Buffer.from(`${JSON.stringify(head)}\n`);
  // A chunk is valid only until the next is requested, but a socket queues it.
  for (const chunk of state.snapshot()) yield Buffer.from(chunk);
}

/** @throws Error if the stream is incomplete, or its state differs from the sender's. */
export async function decodeSource(stream: AsyncIterable<Buffer>): Promise<Source> {
  const chunks = stream[Symbol.asyncIterator]();
  let start = Buffer.alloc(0);
  while (!start.includes(NEWLINE)) {
    const next = await chunks.next();
    if (next.done === true) throw new Error('the response is incomplete');
    start = Buffer.concat([start, next.value]);
  }
  const end = start.indexOf(NEWLINE);
  const head = JSON.parse(start.toString('utf8', 0, end)) as Head;
  async function* snapshot(): AsyncGenerator<Uint8Array> {
    yield start.subarray(end + 1);
    yield* { [Symbol.asyncIterator]: () => chunks };
  }
  const state = new ZnodeStateMachine({ limits: head.firstLimits, hashSeed: randomInt(2 ** 32) });
  state.recall({ historyId: idOf(head.historyId), parentId: idOf(head.parentId), plan: head.plan });
  await state.restore(snapshot());
  if (state.digest !== head.digest) throw new Error("the state's digest differs from the sender's");
  return { ...head.source, members: new Map(head.members), state };
}
