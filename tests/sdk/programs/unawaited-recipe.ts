/** Starts a recipe in the background, with a session timeout above the servers' limit. */
import { createClient, PersistentEphemeral, schedule, scheduleEach } from '@zkl/client-sdk';

const [endpoint = '', recipe = ''] = process.argv.slice(2);
const client = createClient({ endpoints: [endpoint], sessionTimeoutMs: 300_000, logger: false });
const cron = '0 3 * * *';
const work = (): void => undefined;

if (recipe === 'schedule') schedule(client, 'job', { cron }, work);
if (recipe === 'scheduleEach') scheduleEach(client, 'jobs', {}, work).set([{ name: 'job', cron }]);
if (recipe === 'PersistentEphemeral') void new PersistentEphemeral(client, '/instance');
