import { decodeText } from '../../engine/codec/znode-data.ts';
import type { ZnodeVersion } from '../internal/znode-layout.ts';

/** The value of an election's container, by which tools tell it from that of a lock. */
export const ELECTION_DATA = 'election';

/** Whether a znode is a container that only holds its children, like that of a lock. */
export function isBareContainer({ container, data }: ZnodeVersion): boolean {
  if (container !== true) return false;
  return !data?.length || (data.length === ELECTION_DATA.length && decodeText(data) === ELECTION_DATA);
}
