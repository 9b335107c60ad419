/** `npx nx lab-picture tests`: takes the screenshot of the lab that the README shows. */
import { buildPage } from '../../../tools/lab/build-page.ts';
import { launchChromium } from '../../browser/browser.ts';

await using browser = await launchChromium();
const page = await browser.newPage({
  viewport: { width: 1_200, height: 680 },
  deviceScaleFactor: 1.5,
  reducedMotion: 'reduce',
});
await page.setContent(await buildPage());
await page.screenshot({ path: 'docs/lab.png' });
