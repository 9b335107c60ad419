/** The parts of the SDK that are measured. They share one bundle, as in an application. */
export * from '@zkl/client-sdk';
export { saveBackup } from '@zkl/client-sdk/backup';
export { Inspector } from '@zkl/client-sdk/inspect';
export { createClient as createWebClient } from '@zkl/client-sdk/web';
export { Redlock } from '@zkl/redlock';
