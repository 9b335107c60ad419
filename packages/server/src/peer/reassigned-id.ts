import { compareZxid, ZXID_ZERO, type ServerId, type Zxid } from '@zkl/consensus';
import type { HandshakeInfo } from './messages/handshake-info.ts';

/**
 * Whether a server's id went to another address without its knowledge. Another data directory may
 * have voted under that id since, so this one must not get the vote back. A member that has only
 * missed changes of other members is no former owner, even if it has a new address.
 *
 * @param listed - The address of the id in this server's member list.
 * @param zxid - The zxid of that list.
 */
export function isFormerOwner(theirs: HandshakeInfo, listed: string, zxid: Zxid | undefined): boolean {
  return (
    theirs.logRecovered &&
    compareZxid(theirs.membersZxid ?? ZXID_ZERO, zxid ?? ZXID_ZERO) < 0 &&
    [theirs.address, theirs.listedAddress].every((address) => address.toLowerCase() !== listed.toLowerCase())
  );
}

/** The reason to refuse a former owner, and how the operator can bring it back. */
export function describeFormerOwner(id: ServerId, listed: string, refused: string): string {
  return `server ${id} has the address ${listed} in a later member list, so the server at ${refused} cannot have its id. Start that server with an empty data directory and without an id. Or, if the server at ${listed} is gone permanently, run "zkl members remove ${id}": the refused server then rejoins with its data`;
}
