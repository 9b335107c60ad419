import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { metricsPage } from '../../packages/server/src/testing/reference/metrics-page.ts';
import { errorsPage, optionsPage } from '../../packages/server/src/testing/reference/reference-pages.ts';

const docs = (name: string): string => fileURLToPath(new URL(`../../docs/reference/${name}`, import.meta.url));

it('keeps the reference of options as the schema has it', async () => {
  await expect(optionsPage()).toMatchFileSnapshot(docs('options.md'));
});

it('keeps the reference of errors as the table has it', async () => {
  await expect(errorsPage()).toMatchFileSnapshot(docs('errors.md'));
});

it('keeps the reference of metrics as a server tells them', async () => {
  await expect(await metricsPage()).toMatchFileSnapshot(docs('metrics.md'));
});
