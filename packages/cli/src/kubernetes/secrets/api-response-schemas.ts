/** Imported on demand, because zod takes long to load. */
import { z } from 'zod';

const texts = z.record(z.string(), z.string());
/** Kubernetes applies an update with an empty resourceVersion unconditionally. */
const metadata = z.looseObject({
  name: z.string(),
  uid: z.string(),
  resourceVersion: z.string().min(1),
  labels: texts.optional(),
  annotations: texts.optional(),
});
export const objectSchema = z.looseObject({ metadata, data: texts.default({}) });
export const keySetSchema = z.object({ keys: z.array(z.looseObject({ kty: z.string() })).min(1) });
export const discoverySchema = z.object({ issuer: z.string().min(1) });

/** Only what the merge of a policy depends on. The server's parser checks the rest. */
export const rulesSchema = z.looseObject({
  callers: z.record(z.string(), z.unknown()).nullish(),
  grants: z.array(z.unknown()).nullish(),
  cluster: z.array(z.unknown()).nullish(),
});
