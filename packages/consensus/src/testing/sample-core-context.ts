import { CoreContext, type CoreOptions, type CoreRecovery } from '../core/core-context.ts';
import type { Message } from '../core/messages.ts';
import type { Zxid } from '../core/zxid.ts';

export const zxidOf = (epoch: number, counter: number): Zxid => ({ epoch, counter });

/** The context of server 2 of three. Its log ends at 4:11, and is committed up to 4:5. */
export function createContext(recovery: Partial<CoreRecovery> = {}, options: Partial<CoreOptions> = {}): CoreContext {
  const ticks = { heartbeat: 1, election: 8, sync: 32, settle: 2, resendMin: 1, resendMax: 8 };
  const bytes = { windowBytes: 1_000, recentBytes: 1_000, inflightBytes: 1_000, appendBytes: 1_000 };
  const log = { lastZxid: zxidOf(4, 11), committed: zxidOf(4, 5) };
  return new CoreContext(
    { id: 2, voters: [1, 2, 3], ticks, ...bytes, random: () => 0, emptyFolderVotes: 'auto', ...options },
    { acceptedEpoch: 4, currentEpoch: 4, ...log, damaged: false, ...recovery },
  );
}

/** Removes the messages that need not wait for the disk, and returns those of one kind. */
export function takeSent(ctx: CoreContext, kind: Message['kind']): Message[] {
  return ctx.outbox.takeSend().flatMap(({ message }) => (message.kind === kind ? [message] : []));
}
