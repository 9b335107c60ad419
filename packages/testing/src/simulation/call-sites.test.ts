import { expect, test } from 'vitest';
import { describeCall, SiteCoverage, SiteNames } from './call-sites.ts';

test.each<[unknown, string]>([
  ['select * from "public"."accounts" where id = 7', 'call SELECT public.accounts'],
  [{ text: '/* from secret */ UPDATE accounts SET a = 1' }, 'call UPDATE accounts'],
  ["SELECT 'from secret', $$from secret$$ FROM mails", 'call SELECT mails'],
  ['CREATE TABLE IF NOT EXISTS events_20240101 ()', 'call CREATE events_*'],
  ['COMMIT;', 'call COMMIT'],
  ['https://user:secret@api.example/v1/charges/ch_81Xa?key=secret', 'call /v1/charges/*'],
  [new URL('https://api.example/bot81:Secret/send'), 'call /*/send'],
  ['/rooms/\u001b[2J', 'call /rooms/*'],
  ['secret', 'call'],
  ['Update secret today', 'call'],
  [null, 'call'],
])('the site of %o is %s', (argument, name) => {
  expect(new SiteNames().nameOf(describeCall('call', [argument]))).toBe(name);
});

test.each(['/ID', '/users/ID', '/ID/ID/ID', 'SELECT FROM ID', 'ID:lock'])(
  'ids that look like words make few sites: %s',
  (text) => {
    const names = new SiteNames();
    const wordOf = (id: number): string =>
      String(id + 100).replace(/\d/g, (digit) => 'abcdefghij'.charAt(Number(digit)));
    const keys = Array.from({ length: 500 }, (_, id) =>
      names.keyOf(describeCall('call', [text.replaceAll('ID', wordOf(id))])),
    );
    expect(new Set(keys).size).toBeLessThan(100);
  },
);

test.each([
  [['/api/v1/orders'], ['/api/v1/orders/7/refund'], 'call /api/v1/orders/*/refund'],
  [['/orders'], ['/orders', { method: 'post' }], 'call POST /orders'],
  [['https://shop.example/orders'], ['https://pay.example/orders'], 'call /orders'],
  [['/healthCheck'], ['/createCharge'], 'call /createCharge'],
  [['UPDATE jobs SET beat = 1'], ['UPDATE jobs SET owner = NULL'], 'call UPDATE jobs'],
  [['beat'], ['schema:version'], 'call'],
])('a fault at %j does not count for %j', (hit, other, name) => {
  const coverage = new SiteCoverage();
  coverage.record(describeCall('call', other), false);
  coverage.record(describeCall('call', hit), true);
  expect(coverage.neverHit()).toEqual([name]);
});
