// The bundle entry of the test pages, which imports the SDK as a browser application would.
export * from '@zkl/client-sdk/web';
export { Lock } from '@zkl/client-sdk/recipes/lock';
