/**
 * The environment variable by which `zkl cluster start` marks its servers: see `isForDevelopment`
 * in `ServerDependencies`. It is no option, so it does not begin with `ZKL_`.
 */
export const DEVELOPMENT_VARIABLE = '_ZKL_LOCAL_CLUSTER';

/** Set to 1 by the Helm chart: see `restartsAsExisting` in `ServerDependencies`. */
export const RESTARTS_AS_EXISTING_VARIABLE = 'ZKL_RESTARTS_AS_EXISTING';
