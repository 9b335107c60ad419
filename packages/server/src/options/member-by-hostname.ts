import { isIP } from 'node:net';
import type { ServerId } from '@zkl/consensus';
import type { Members } from './parse-member-addresses.ts';

/**
 * Implements `serverId: hostname`: finds the member whose host has the same first DNS label as this
 * machine's name. If several match, the full name decides. Returns a description of the problem
 * unless exactly one member matches.
 */
export function ownMember(members: Members | undefined, machine: string): ServerId | { readonly problem: string } {
  if (members === undefined) return { problem: 'the id is looked up in the members option, which is not set' };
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
  return {
    problem: `the host name of this machine is ${machine}, which matches ${found}: correct members, or give a numeric serverId`,
  };
}
