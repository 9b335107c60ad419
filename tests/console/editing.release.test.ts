import { describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, useChromium } from './harness.ts';
import { append, button, confirm, dialog, editor, expectText, goTo, startConsole, upload } from './tree-support.ts';

describe.skipIf(!hasChromium)("the console's editor", () => {
  const open = useChromium();

  it.each(['Discard', 'another write'])('Ctrl+Z invents no value after %s', async (cause) => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/a', '{"port": 8080}');
    const page = await open(baseUrl, '#/tree/a');
    await editor(page).press('Control+End');
    for (const key of ['ArrowLeft', ...Array<string>(4).fill('Backspace'), ...'9191']) await page.keyboard.press(key);
    if (cause === 'Discard') await button(page, 'Discard').click();
    else {
      await page.keyboard.press('Control+s');
      await confirm(page, 'Save');
      await page.getByText('No unsaved changes').waitFor();
      await client.set('/a', '{"port": 7272}');
    }
    const stored = (await client.get('/a')).text();
    await expectText(editor(page), stored);
    await editor(page).press('Control+z');
    expect(await editor(page).textContent()).toBe(stored);

    await append(page, 'x');
    await expectText(editor(page), '}x');
    await page.keyboard.press('Control+z');
    expect(await editor(page).textContent()).toBe(stored);
  });

  it.each(['Revert', 'Upload'])('%s replaces an open draft, and says so first', async (action) => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/a', 'wanted');
    await client.set('/a', 'current');
    const page = await open(baseUrl, '#/tree/a');
    await append(page, ' draft');
    if (action === 'Upload') await upload(page, Buffer.from('wanted'));
    else {
      await button(page, /^Version 0/).click();
      await button(page, 'Revert to version 0').click();
    }
    await dialog(page).getByRole('textbox', { name: 'Diff' }).waitFor();
    const review = await dialog(page).innerText();
    await screenshot(page, 'value-replaces-draft');
    await expectNoOverflow(page, 'value-replaces-draft');
    await confirm(page, action === 'Upload' ? 'Save' : 'Revert');
    await expectText(editor(page), 'wanted');
    await page.getByText('No unsaved changes').waitFor();
    expect(await page.getByText('after you started editing').count()).toBe(0);
    expect(review).toContain('discards your unsaved draft');
  });

  it('bytes do not look editable, and a value that is not UTF-8 points to Download and Upload', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/latin1', Buffer.from('café', 'latin1'));
    await client.create('/nul', 'a\0');
    const page = await open(baseUrl, '#/tree/latin1');
    await page.getByText(/not UTF-8.*Download.*Upload/).waitFor();
    expect(await button(page, /Review and save|Edit/).count()).toBe(0);
    await expectAccessible(page);
    await screenshot(page, 'value-not-text');
    await expectNoOverflow(page, 'value-not-text');

    await goTo(page, '/nul');
    await button(page, 'Edit').click();
    await append(page, 'b');
    await page.keyboard.press('Control+s');
    await confirm(page, 'Save');
    expect((await client.get('/nul')).text()).toBe('a\0b');
  });

  it("a file or a draft above the cluster's limit is refused before its review", async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup, { limits: { valueBytesMax: 1_000 } });
    await client.create('/a.yaml', 'a: 1');
    const page = await open(baseUrl, '#/tree/a.yaml');
    await page.getByText('The history is complete').waitFor();
    await upload(page, Buffer.alloc(1_001, '['));
    await page.getByText("has 1,001 bytes, and the cluster's limit is 1,000").waitFor();
    await screenshot(page, 'value-too-large');
    await expectNoOverflow(page, 'value-too-large');
    await editor(page).press('Control+End');
    await page.keyboard.insertText('é'.repeat(499));
    await page.keyboard.press('Control+s');
    await page.getByText("has 1,002 bytes, and the cluster's limit is 1,000").waitFor();
    expect(await dialog(page).count()).toBe(0);

    await editor(page).press('Backspace');
    await page.keyboard.press('Control+s');
    await confirm(page, 'Save');
    expect(await page.getByText("the cluster's limit").count()).toBe(0);
  });
});
