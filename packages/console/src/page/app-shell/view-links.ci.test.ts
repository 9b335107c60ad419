import { expect, it } from 'vitest';
import { linkTo, parseRoute } from './view-links.ts';

it.each(['/', '/a/b', '/100%/#?&', '/<b>ü 😀', '/code=x'])('carries the path %s through a link', (path) => {
  expect(parseRoute(new URL(linkTo('tree', path), 'http://localhost/').hash)).toEqual({ page: 'tree', path });
});

it('accepts fragments that were typed or truncated', () => {
  expect(['', '#/tree/a//b/', '#/tree/%E0%A4'].map(parseRoute)).toEqual([
    { page: '', path: '/' },
    { page: 'tree', path: '/a/b' },
    { page: 'tree', path: '/' },
  ]);
});
