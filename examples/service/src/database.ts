import pg from 'pg';
import { config } from './config.ts';

export const pool = new pg.Pool({
  connectionString: config.DATABASE_URL,
  // Without these limits, a query that hangs would keep its account's lock.
  connectionTimeoutMillis: 5_000,
  query_timeout: 5_000,
});
