/** The schema of `cluster.json`. Imported on demand, because zod takes long to load. */
import { z } from 'zod';
import { CLUSTER_SIZE_MAX } from './cluster-size.js';

const number = z.string().regex(/^\d{1,20}$/);

export const folderIdentitySchema = z.strictObject({ path: z.string().min(1), device: number, inode: number });

const processSchema = z.strictObject({ pid: z.int().positive(), startTime: z.string().min(1) });

export const memberSchema = z.strictObject({
  id: z.int().min(1).max(65_535),
  host: z.string().min(1),
  port: z.int().min(1).max(65_535),
  dataFolder: z.string().min(1),
  logFile: z.string().min(1),
  process: processSchema.nullable(),
  isJoining: z.literal(true).optional(),
});

export const clusterSchema = z
  .strictObject({
    format: z.literal(1),
    clusterId: z.string().min(1),
    createdAt: z.iso.datetime(),
    configFile: z.string().min(1).nullable(),
    folder: folderIdentitySchema.optional(),
    tls: z.strictObject({ caFile: z.string(), certFile: z.string(), keyFile: z.string() }).optional(),
    policyFile: z.string().min(1).optional(),
    zookeeper: z.literal(true).optional(),
    isResized: z.literal(true).optional(),
    members: z.array(memberSchema).min(1).max(CLUSTER_SIZE_MAX),
  })
  .refine(
    ({ members }) => new Set(members.map(({ id }) => id)).size === members.length,
    'two members have the same id',
  );

export function describeProblem(error: unknown): string {
  return error instanceof z.ZodError ? z.prettifyError(error) : (error as Error).message;
}
