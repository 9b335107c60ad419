import { expect, it, vi } from 'vitest';
import { Membership } from '../../replica/membership.ts';
import { logList, memberListOf } from '../../testing/test-member-lists.ts';
import { BrowserGuard } from './cors-and-host-guard.ts';
import type { HttpRequest, HttpResponse } from './http-types.ts';
import type { RequestTarget } from './request-target.ts';

it('trusts the host names of the current members', () => {
  const membersAt = (host: string) => new Map([[1, { host, port: 7_001 }]]);
  const membership = new Membership(1, membersAt('a.example.org'));
  const guard = new BrowserGuard({ corsAllowedOrigins: [], hosts: [], membership });
  const request = { method: 'GET', headers: {} } as HttpRequest;
  const response = { writeHead: vi.fn().mockReturnThis(), end: vi.fn() } as unknown as HttpResponse;
  const outcomes = () =>
    ['a.example.org', 'b.example.org'].map((authority) =>
      guard.handle(request, response, { authority } as RequestTarget, true),
    );
  expect(outcomes()).toEqual(['pass', 'done']);
  logList(membership, { ...memberListOf([[1]]), members: [{ id: 1, address: 'b.example.org:7001', wantsVote: true }] });
  expect(outcomes()).toEqual(['done', 'pass']);
});
