import type { Scheduler, Settings } from './protocol.ts';
import { requireClient } from './settings.ts';

interface Boss {
  on(event: 'error' | 'warning', listener: (error: Error) => void): void;
  start(): Promise<unknown>;
  stop(): Promise<void>;
  createQueue(name: string, options: object): Promise<void>;
  schedule(name: string, cron: string, data: null, options: object): Promise<void>;
  work(name: string, handler: (batch: [{ signal: AbortSignal }]) => Promise<void>): Promise<string>;
  getDb(): { executeSql(text: string): Promise<{ rows: unknown[] }> };
}

const { PgBoss } = requireClient('pg-boss') as { PgBoss: new (options: object) => Boss };

const TUNED = { superviseIntervalSeconds: 1, monitorIntervalSeconds: 1, cronMonitorIntervalSeconds: 1 };

/** pg-boss with a queue for each job. It makes three attempts by default. */
export function createScheduler({ ports, isTuned }: Settings): Scheduler {
  const connection = { host: '127.0.0.1', port: ports[0], user: 'postgres', database: 'postgres' };
  const boss = new PgBoss({ ...connection, ...(isTuned && TUNED) });
  for (const event of ['error', 'warning'] as const) boss.on(event, ({ message }) => console.error(message));
  return {
    async start(jobs, work) {
      await boss.start();
      for (const job of jobs) {
        // The manual recommends 30 s or more. Without heartbeats, a takeover needs 15 minutes.
        await boss.createQueue(job.id, { policy: 'singleton', heartbeatSeconds: isTuned ? 10 : 30 });
        await boss.schedule(job.id, job.cron, null, { missed: 'once', precision: 'second' });
        await boss.work(job.id, ([{ signal }]) => work(job, signal));
      }
    },
    async hasOpenRun() {
      const open = "select 1 from pgboss.job where state in ('created', 'retry', 'active')";
      return (await boss.getDb().executeSql(open)).rows.length > 0;
    },
    close: () => boss.stop(),
  };
}
