import { expect, it, vi } from 'vitest';
import { Membership } from '../../replica/membership.js';
import { BrowserGuard } from './browser-guard.js';
import type { HttpRequest, HttpResponse } from './http-types.js';
import type { RequestTarget } from './request-target.js';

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
  membership.update(membersAt('b.example.org'));
  expect(outcomes()).toEqual(['done', 'pass']);
});
