import { DatabaseSync } from 'node:sqlite';

export interface Message {
  readonly conversation: string;
  readonly customer: string;
  /** How many calls of the model the answer takes. */
  readonly steps: number;
}

/** The next step of a conversation. */
export interface Task {
  readonly customer: string;
  /** Names the conversation, its message and the step. */
  readonly key: string;
}

export interface Store {
  /** Replaces the conversation's earlier message. */
  add(message: Message): Promise<void>;
  stop(conversation: string): Promise<void>;
  /** Stores the token. Returns nothing if that is stale, or no step is left. */
  begin(conversation: string, token: bigint): Promise<Task | undefined>;
  /** Returns the next task, unless the message or the holder was replaced. */
  completeStep(
    conversation: string,
    key: string,
    token: bigint,
  ): Promise<Task | undefined>;
  unfinished(): Promise<string[]>;
  customers(): Promise<{ name: string; cron: string }[]>;
}

const SCHEMA = `CREATE TABLE IF NOT EXISTS conversations (
  id TEXT PRIMARY KEY,
  customer TEXT NOT NULL,
  message INTEGER NOT NULL DEFAULT 1,
  step INTEGER NOT NULL DEFAULT 1,
  steps INTEGER NOT NULL,
  token INTEGER NOT NULL DEFAULT 0,
  key TEXT AS (id || '/' || message || '/' || step)
)`;

/** Instances on one machine can share the file. Across machines, use Postgres. */
export function openStore(file: string): Store {
  const db = new DatabaseSync(file, { timeout: 5_000 });
  db.exec(SCHEMA);
  const query = <Row>(sql: string, ...values: (string | number | bigint)[]) =>
    Promise.try(() => db.prepare(sql).all(...values) as Row[]);
  const update = async (sql: string, ...values: (string | bigint)[]) => {
    const [row] = await query<Task & { isOpen: number }>(
      `${sql} RETURNING customer, key, step <= steps AS isOpen`,
      ...values,
    );
    return row?.isOpen ? { customer: row.customer, key: row.key } : undefined;
  };

  return {
    async add({ conversation, customer, steps }) {
      await query(
        `INSERT INTO conversations (id, customer, steps) VALUES (?1, ?2, ?3)
         ON CONFLICT DO UPDATE SET message = message + 1, step = 1, steps = ?3`,
        conversation,
        customer,
        steps,
      );
    },
    async stop(id) {
      await query('UPDATE conversations SET steps = 0 WHERE id = ?', id);
    },
    begin: (id, token) =>
      update(
        'UPDATE conversations SET token = ?2 WHERE id = ?1 AND token <= ?2',
        id,
        token,
      ),
    completeStep: (id, key, token) =>
      update(
        `UPDATE conversations SET step = step + 1
         WHERE id = ? AND key = ? AND token = ?`,
        id,
        key,
        token,
      ),
    async unfinished() {
      const sql = 'SELECT id FROM conversations WHERE step <= steps';
      return (await query<{ id: string }>(sql)).map(({ id }) => id);
    },
    customers: () =>
      query(
        `SELECT DISTINCT customer AS name, '0 3 * * *' AS cron
         FROM conversations`,
      ),
  };
}
