/**
 * The environment variable by which `zkl cluster start` marks its servers: see `isForDevelopment`
 * in `ServerDependencies`. It is no option, so it does not begin with `ZKL_`.
 */
export const DEVELOPMENT_VARIABLE = '_ZKL_LOCAL_CLUSTER';
