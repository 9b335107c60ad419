/** Imported on demand, because zod takes long to load. */
import { z } from 'zod';

const count = z.int().nonnegative();
export const statefulSetSchema = z.object({
  spec: z.object({ replicas: count, ordinals: z.object({ start: count.optional() }).optional() }),
});
