import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startApplication } from './application.ts';

const dataDir = await mkdtemp(join(tmpdir(), 'zkl-example-'));
try {
  {
    await using application = await startApplication(dataDir);
    await show(application.url, 'PUT', 'buy milk');
    await show(application.url, 'PUT', 'buy bread');
    await show(application.url, 'GET');
  }
  console.log('the application restarts with the same data directory');
  {
    await using application = await startApplication(dataDir);
    await show(application.url, 'GET');
    await show(application.url, 'GET', undefined, '/none');
  }
} finally {
  await rm(dataDir, { recursive: true, force: true });
}

async function show(url: string, method: string, body?: string, path = '/shopping'): Promise<void> {
  const response = await fetch(`${url}${path}`, { method, ...(body === undefined ? {} : { body }) });
  const sent = body === undefined ? '' : ` ${body}`;
  console.log(`${method} ${path}${sent}: ${response.status} ${(await response.text()).trim()}`);
}
