import { execFileSync } from 'node:child_process';
import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { POLICY, startGuarded, tokenOf } from '../auth/support.ts';
import { zkl } from '../cli/run-zkl.ts';
import { Cleanup } from '../support/cleanup.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, signIn, useChromium } from './harness.ts';
import { append, button, confirm, dialog, expectText, goTo, setHidden, startConsole, upload } from './tree-support.ts';
import { createAll } from './znodes.ts';

async function expectFits(page: Page, name: string): Promise<void> {
  await screenshot(page, name);
  await expectNoOverflow(page, name);
}

/** Confirms the dialog, and resolves with the error that it shows. */
async function failureOf(page: Page, verb: string): Promise<string> {
  await button(dialog(page), verb).click();
  return dialog(page).locator('p.bad:not(:empty)').innerText();
}

/** Runs a printed command as a shell would. */
async function expectRuns(printed: string, ...more: string[]): Promise<void> {
  const words = execFileSync('sh', ['-c', `zkl() { printf '%s\\n' "$@"; }; ${printed}`], { encoding: 'utf8' });
  expect(await zkl([...words.split('\n').slice(0, -1), ...more])).toMatchObject({ code: 0 });
}

describe.skipIf(!hasChromium)("the console's dialogs", () => {
  const open = useChromium();

  it('Restore and Create name the missing parents, and create them in the same write', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await createAll(client, { '/shop/db/primary/url': 'postgres://db' });
    await client.deleteRecursive('/shop');
    const page = await open(baseUrl, '#/tree/shop/db/primary/url');
    await button(page, /^Version 0/).click();
    await button(page, 'Restore version 0').click();
    await expectText(dialog(page), '3 missing parents');
    expect(await dialog(page).getByRole('listitem').allInnerTexts()).toEqual(['/shop', '/shop/db', '/shop/db/primary']);
    await expectText(dialog(page), 'zkl create /shop/db/primary/url postgres://db --parents');
    await expectText(dialog(page), 'no quota');
    await expectAccessible(page);
    await expectFits(page, 'dialogs-restore');
    await confirm(page, 'Restore');
    const restored = await client.get('/shop/db/primary/url');
    expect(restored.text()).toBe('postgres://db');
    expect((await client.get('/shop')).stat.czxid).toBe(restored.stat.czxid);

    await goTo(page, '/shop/db');
    await button(page, 'New child').click();
    await page.keyboard.type('jobs/job-\n');
    await page.getByRole('heading', { name: '/shop/db/jobs/job-' }).waitFor();
    await append(page, 'x');
    await button(page, 'Review and save').click();
    await expectText(dialog(page), '1 missing parent');
    await dialog(page).getByLabel('Append a sequence number').check();

    // A hidden page does not poll, so the dialog does not name the parent that is deleted now.
    await setHidden(page, true);
    await client.deleteRecursive('/shop/db');
    expect(await failureOf(page, 'Create')).toMatch(/^Nothing was changed\. NO_NODE: There is no znode \/shop\/db,/);
    expect(await client.exists('/shop/db')).toBeUndefined();
    await setHidden(page, false);
    await expectText(dialog(page), '2 missing parents');
    await confirm(page, 'Create');
    await page.getByRole('heading', { name: '/shop/db/jobs/job-0000000000' }).waitFor();
  });

  it('Create and Restore wait for the missing parents, and print a command that works', { tags: 'posix' }, async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/config');
    const runCommandOf = async (page: Page, opener: string, verb: string): Promise<void> => {
      const command = dialog(page).locator('footer code');
      await button(page, opener).waitFor();
      // A hidden page does not poll, like one whose first response is slow.
      await setHidden(page, true);
      await button(page, opener).click();
      expect([await button(dialog(page), verb).isDisabled(), await command.count()]).toEqual([true, 0]);
      await setHidden(page, false);
      const printed = await command.innerText();
      expect(await dialog(page).getByRole('listitem').allInnerTexts()).toEqual(['/config/eu', '/config/eu/de']);
      await button(dialog(page), 'Cancel').click();
      await expectRuns(printed, '--endpoints', baseUrl);
      expect((await client.get('/config/eu/de/berlin')).text()).toBe('hi');
    };
    const page = await open(baseUrl, '#/tree/config');
    await button(page, 'New child').click();
    await page.keyboard.type('eu/de/berlin\n');
    await page.getByRole('heading', { name: '/config/eu/de/berlin' }).waitFor();
    await append(page, 'hi');
    await runCommandOf(page, 'Review and save', 'Create');

    await client.deleteRecursive('/config/eu');
    const deleted = await open(baseUrl, '#/tree/config/eu/de/berlin');
    await button(deleted, /^Version 0/).click();
    await runCommandOf(deleted, 'Restore version 0', 'Restore');
  });

  it("a tenant creates the parents within its grant, and is told what it lacks in the page's terms", async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, setPolicy } = await startGuarded(cleanup, { console: 'on' });
    const ops = cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token: tokenOf('ops') } }));
    const page = await open(baseUrl, '#/tree/top/app/x/y');
    await signIn(page, tokenOf('app'));
    await button(page, 'Create').click();
    await button(page, 'Review and save').click();
    await expectText(dialog(page), '1 missing parent');
    await confirm(page, 'Create');
    expect(await ops.exists('/top/app/x/y')).toBeDefined();

    await button(page, 'Delete').click();
    await setHidden(page, true);
    await setPolicy(POLICY.replace(/(to: app, .*allow: )\[.*\]/, '$1[read]'));
    const failure = await failureOf(page, 'Delete');
    expect(failure).toMatch(/^Nothing was changed\. NO_AUTH: .* Sign in as a caller/);
    expect(failure).not.toContain('whoami');
  });

  it('a deleted subtree offers a command that restores all of it', { tags: 'posix' }, async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    const top = `/it's  $(echo x) "a" \\;\u202e`;
    await createAll(client, { [`${top}/db/url`]: 'a', [`${top}/name`]: 'b' });
    const before = (await client.get(`${top}/name`)).stat.mzxid;
    await client.deleteRecursive(top);
    const page = await open(baseUrl, `#/tree${`${top}/db/url`.split('/').map(encodeURIComponent).join('/')}`);
    const printed = await page.locator('code', { hasText: 'zkl undo' }).innerText();
    await expectAccessible(page);
    await expectFits(page, 'dialogs-undo');
    // Without a terminal to ask on, the command needs the zxid.
    await expectRuns(printed, '--at', String(before), '--endpoints', baseUrl);
    expect([(await client.get(`${top}/db/url`)).text(), (await client.get(`${top}/name`)).text()]).toEqual(['a', 'b']);
  });

  it('errors give advice for the page, and say that nothing was changed', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/a', 'x');
    const page = await open(baseUrl, '#/tree/a');
    await button(page, 'Delete').click();
    await client.create('/a/late');
    expect(await failureOf(page, 'Delete')).toBe(
      'Nothing was changed. NOT_EMPTY: /a has children. Cancel, and review them.',
    );
    await expectFits(page, 'dialogs-error');
    await button(dialog(page), 'Cancel').click();

    await client.setQuota('/a', { bytesHard: 2 });
    await upload(page, Buffer.from('too long'));
    const failure = await failureOf(page, 'Save');
    expect(failure).toMatch(/^Nothing was changed\. QUOTA_EXCEEDED/);
    expect(failure).not.toContain('transaction');
  });

  it('a refused name is told its character and the rule, as on the command line', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startConsole(cleanup);
    const page = await open(baseUrl, '#/tree');
    await button(page, 'New child').click();
    await dialog(page).getByLabel('Name').fill('🎉 party');
    const told = /has the character 🎉 \(U\+1F389\).*most emoji/;
    expect(await failureOf(page, 'Continue')).toMatch(told);
    await expectFits(page, 'dialogs-name');
    expect((await zkl(['create', '/🎉 party', 'x', '--endpoints', baseUrl])).stderr).toMatch(told);
  });

  it('the name to type is shown with all its spaces', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await createAll(client, { '/old  shop /a': null });
    const page = await open(baseUrl, '#/tree/old%20%20shop%20');
    await button(page, 'Delete').click();
    const shown = await dialog(page).locator('label code').innerText();
    expect(shown).toBe('old  shop ');
    expect(await dialog(page).locator('footer code').innerText()).toContain("'/old  shop '");
    await dialog(page).getByRole('textbox').fill(shown);
    await expectFits(page, 'dialogs-spaces');
    await confirm(page, 'Delete');
    expect(await client.exists('/old  shop ')).toBeUndefined();
  });

  it('Quota refuses a soft limit above the hard one', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/a');
    const page = await open(baseUrl, '#/tree/a');
    await button(page, 'Quota').click();
    for (const unit of ['Znodes', 'Bytes']) {
      await dialog(page).getByLabel(`${unit}, hard limit`).fill('10');
      await dialog(page).getByLabel(`${unit}, soft limit`).fill('11');
      await expectText(dialog(page), 'must not exceed its hard limit');
      expect(await button(dialog(page), 'Save').isDisabled()).toBe(true);
      await expectFits(page, 'dialogs-quota');
      await dialog(page).getByLabel(`${unit}, soft limit`).fill('10');
    }
    await confirm(page, 'Save');
    expect((await client.quota('/a')).quota).toEqual({ countSoft: 10, countHard: 10, bytesSoft: 10, bytesHard: 10 });
  });

  it('Delete refuses a subtree with a held lock, also one that is acquired while the dialog is open', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await createAll(client, { '/app/config': null });
    const page = await open(baseUrl, '#/tree/app');
    await button(page, 'Delete').click();
    await dialog(page).getByRole('textbox').fill('app');
    await setHidden(page, true);
    const held = await new Lock(await client.session(), '/app/orders').acquire();
    expect(await failureOf(page, 'Delete')).toMatch(/^Nothing was changed\. The lock \/app\/orders is held/);
    await setHidden(page, false);
    await button(dialog(page), 'Cancel').click();
    await held.release();

    await client.create('/app/redlock/lock-stock', '60000 id', { mode: 'ttl', ttlMs: 600_000, parents: true });
    await button(page, 'Delete').click();
    await dialog(page).getByRole('textbox').fill('app');
    await expectText(dialog(page), 'The lock /app/redlock/lock-stock is held');
    expect(await button(dialog(page), 'Delete').isDisabled()).toBe(true);
    await expectFits(page, 'dialogs-lock');
    await client.delete('/app/redlock/lock-stock');
    await confirm(page, 'Delete');
    expect(await client.exists('/app')).toBeUndefined();
  });
});
