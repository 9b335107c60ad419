import { isZklError } from '@zkl/client-sdk';
import { textOf } from '../../shared/committed-log.ts';
import type { WorldClient } from '../client.ts';

/** Mirrors a subtree, and passes the mirror's content to the checkers after each change. */
export async function mirrorActor(client: WorldClient): Promise<void> {
  const path = client.random.pick(['/', '/q', '/e']);
  try {
    const mirror = await client.client.mirror(path, { signal: client.stopping.signal });
    const show = (zxid: bigint): void => {
      const znodes = new Map<string, string | null>();
      for (const node of mirror.nodes()) znodes.set(node.path, textOf(node.data));
      client.context.count('mirrored');
      client.context.onMirror(client, path, Number(zxid), znodes);
    };
    show(mirror.zxid);
    mirror.onChange(({ zxid }) => show(zxid));
    await new Promise((resolve) => mirror.signal.addEventListener('abort', resolve));
  } catch (error) {
    if (!client.stopping.signal.aborted && !isZklError(error)) throw error;
  }
}
