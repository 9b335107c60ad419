import { z } from 'zod';

const Environment = z.object({
  DATABASE_URL: z.string().min(1),
  /** The instance announces this address, so callers must be able to use it. */
  HOST: z.string().default('127.0.0.1'),
  PORT: z.coerce.number().int().min(0).max(65_535).default(0),
  FEE_CRON: z.string().default('0 3 * * *'),
  LOG_LEVEL: z.string().default('info'),
});

export const config = Environment.parse(process.env);
