import { expect, it } from 'vitest';
import { COPY_MARK, StandbyItems } from './copied-queue-items.ts';
import type { Entry } from './subtree-entry.ts';

const entryOf = (path: string, fields: Partial<Entry>): Entry => ({ path, data: undefined, ...fields });
const COPY = entryOf('/mails/items/item-0000000005', { czxid: 20n, sequence: COPY_MARK });
const EARLIER = entryOf('/mails/items/item-0000000007', { czxid: 10n });

it.each([
  ['a claim', entryOf('/mails/claims/item-0000000005', { czxid: 30n, ephemeral: true }), false],
  ['a later item', entryOf('/mails/items/item-0000000006', { czxid: 30n }), false],
  ['a later znode that is no item', entryOf('/mails/items/readme', { czxid: 30n }), true],
])('an earlier item does not change what %s says about a copy', (_name, other, isStandby) => {
  const standby = new StandbyItems();
  for (const entry of [other, COPY, EARLIER]) standby.add(entry.path, entry);
  expect(standby.has(COPY.path, COPY)).toBe(isStandby);
});
