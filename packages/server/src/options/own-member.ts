import { isIP } from 'node:net';
import type { ServerId } from '@zkl/consensus';
import type { Members } from './members.js';

/**
 * For `serverId: hostname`: the member whose host has the first label of this machine's name. Where
 * several have it, the whole name decides. Without exactly one such member it answers with why.
 */
export function ownMember(members: Members | undefined, machine: string): ServerId | { readonly problem: string } {
  if (members === undefined) return { problem: 'it chooses among the members, and none are given' };
  const own = machine.toLowerCase();
  const [label = ''] = own.split('.');
  const beginningWith = (name: string): ServerId[] =>
    [...members]
      .filter(([, { host }]) => isIP(host) === 0 && `${host.toLowerCase()}.`.startsWith(`${name}.`))
      .map(([id]) => id);
  const alike = beginningWith(label);
  const [id, another] = alike.length > 1 ? beginningWith(own) : alike;
  if (id !== undefined && another === undefined) return id;
  const hosts = [...members.values()].map(({ host }) => host).join(', ');
  const found = alike.length === 0 ? `no member (${hosts})` : `servers ${alike.join(', ')}`;
  return { problem: `this machine is called ${machine}, which fits ${found}: correct members, or give a number` };
}
