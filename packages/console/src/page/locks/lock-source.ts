import { Inspector } from '@zkl/client-sdk/inspect';
import { holdsAssignment } from '@zkl/client-sdk/internal/tools';
import type { Client } from '@zkl/client-sdk/web';
import { LOCAL, may } from '../app-shell/connection.ts';
import type { LockSource } from './read-locks.ts';

const parentOfPartitions = (path: string): string => /^(.+)\/partitions\/[^/]+$/.exec(path)?.[1] ?? '';

/**
 * Lists locks for one poll. Any lock may have a path like that of a partition, so it counts as one
 * only if its group has an assignment, and the caller may read that.
 */
export function lockSourceOf(client: Client): LockSource {
  const inspector = new Inspector(client);
  const isGroup = new Map([['', false]]);
  const examine = async (group: string, signal: AbortSignal | undefined): Promise<void> => {
    const path = `${group}/workers`;
    if (isGroup.has(group) || !may('read', path)) return;
    isGroup.set(group, false);
    // A missing znode fails only its part of a multi-read, so a poll counts as no failed request.
    const [answer] = (await client.multiRead([{ get: path }], { ...LOCAL, signal })).answers;
    if (answer.kind === 'node') isGroup.set(group, holdsAssignment(path, { container: true, data: answer.node.data }));
  };
  return {
    listLocks: async (root, options) => {
      const page = await inspector.listLocks(root, options);
      await Promise.all(page.locks.map(({ path }) => examine(parentOfPartitions(path), options?.signal)));
      return page;
    },
    groupOf: (path) => (isGroup.get(parentOfPartitions(path)) ? parentOfPartitions(path) : undefined),
  };
}
