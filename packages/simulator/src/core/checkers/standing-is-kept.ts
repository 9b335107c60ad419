import type { ServerId } from '@zkl/consensus';
import type { Checker } from '../checker.ts';
import { Violation } from '../../shared/violation.ts';

/**
 * A server whose disk was lost or damaged does not lead until it has recovered a complete log and
 * is a voter again.
 */
export function standingIsKept(): Checker {
  const name = 'standing-is-kept';
  const impaired = new Set<ServerId>();
  return {
    name,
    onWiped: (server) => {
      impaired.add(server.id);
    },
    onTurn: (server) => {
      if (!impaired.has(server.id)) return;
      if (server.core!.standing === 'voter') impaired.delete(server.id);
      else if (server.core!.status.role === 'leading')
        throw new Violation(name, `server ${server.id} leads without a history`);
    },
  };
}
