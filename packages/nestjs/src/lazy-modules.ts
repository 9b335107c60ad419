/** Nest calls no hooks for a lazy module, so only `LazyModuleLoader` can report one. */
import { LazyModuleLoader, ModuleRef, type ModulesContainer } from '@nestjs/core';
import type { NestModule } from './provider-discovery.ts';

/** Makes `load` call `check` with the module and all that it imports, and reject if that throws. */
export function checkEachLoad(
  loader: LazyModuleLoader,
  modules: ModulesContainer,
  check: (loaded: NestModule[]) => void,
): void {
  // A test of the application may have replaced the loader with a mock.
  if (loader.load !== LazyModuleLoader.prototype.load) return;
  loader.load = async (...args): Promise<ModuleRef> => {
    const loaded = await LazyModuleLoader.prototype.load.apply(loader, args);
    const tree = new Set([...modules.values()].filter((each) => each.getProviderByKey(ModuleRef).instance === loaded));
    // A forward reference to a dynamic module can leave `undefined` among the imports.
    for (const { imports } of tree) for (const imported of imports) if (imported !== undefined) tree.add(imported);
    check([...tree]);
    return loaded;
  };
}
