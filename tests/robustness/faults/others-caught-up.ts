import type { FaultContext } from './fault.ts';
import { until } from '../../support/until.ts';

/**
 * Waits until all servers except `id` have applied every acknowledged write. A fault that destroys
 * data waits for this first, because no cluster survives the loss of a write on a majority.
 */
export async function untilOthersCaughtUp(
  { cluster, trial }: Pick<FaultContext, 'cluster' | 'trial'>,
  id: number,
): Promise<void> {
  const { acknowledged } = trial;
  await until(`the servers but ${id} to hold everything`, async () => {
    const others = (await cluster.status()).filter((member) => member.id !== id);
    const isHeld = others.every(({ status }) => status?.serving === true && Number(status.appliedZxid) >= acknowledged);
    return isHeld ? true : undefined;
  });
}
