import { BlockMaker, sampleMemberList } from '@zkl/consensus/testing';
import { decodeRecord, encodeRecord } from '@zkl/log-store';
import { expect, it, vi } from 'vitest';
import { recordPrinter } from './inspect-records.ts';

it('prints a members block as its member list', () => {
  const members = sampleMemberList(3);
  const { block } = decodeRecord(encodeRecord(new BlockMaker().nextMembers(members)));
  using log = vi.spyOn(console, 'log').mockImplementation(() => undefined);
  for (const asJson of [false, true]) recordPrinter(asJson).onBlock?.(block);
  const [line, json] = log.mock.calls.map(([text]) => text as string);
  expect(line).toContain('members  voters 1,2 -> 2,3; 1="db1.example:7001" (leaving), 2="db2.example:7001", 3=');
  expect(JSON.parse(json!)).toMatchObject({ kind: 'members', members });
});
