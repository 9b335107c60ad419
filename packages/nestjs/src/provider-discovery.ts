import { MetadataScanner, type DiscoveryService } from '@nestjs/core';
import type { AnyMethod } from './wrap-method.ts';

/** Nest's record of a provider or controller. */
export type Wrapper = ReturnType<DiscoveryService['getProviders']>[number];

/** Nest's record of a module. */
export type NestModule = NonNullable<Wrapper['host']>;

/** A method of a provider, with the value that a decorator has stored as its metadata. */
export interface Decorated<T> {
  readonly instance: object;
  readonly wrapper: Wrapper;
  readonly key: string;
  readonly method: AnyMethod;
  readonly value: T;
}

/** The providers and controllers of an application. */
export class Providers {
  readonly #singletons = new Map<object, Wrapper>();
  /** In any other scope, Nest has only a placeholder whose constructor has not run. */
  readonly #placeholders = new Map<object, Wrapper>();

  /** @param modules - Default: all. */
  constructor(discovery: DiscoveryService, modules?: NestModule[]) {
    for (const wrapper of [...discovery.getProviders({}, modules), ...discovery.getControllers({}, modules)]) {
      const isSingleton = wrapper.isDependencyTreeStatic() && !wrapper.isTransient;
      const instance: unknown = isSingleton ? wrapper.instance : placeholderOf(wrapper);
      if (typeof instance !== 'object' || instance === null) continue;
      const found = isSingleton ? this.#singletons : this.#placeholders;
      // Nest calls the hooks of a provider in its own module, and not in that of an alias.
      if (!found.has(instance) || found.get(instance)?.isAlias) found.set(instance, wrapper);
    }
  }

  /** Leaves out the instances of these classes. */
  omit(classes: ReadonlySet<unknown>): void {
    for (const instances of [this.#singletons, this.#placeholders])
      for (const instance of instances.keys()) if (classes.has(instance.constructor)) instances.delete(instance);
  }

  /** The singleton with this injection token, in whichever module. */
  get(token: string): object | undefined {
    return [...this.#singletons].find(([, wrapper]) => wrapper.token === token)?.[0];
  }

  /** The methods that have this metadata. @throws if an enabled one is not that of a singleton. */
  methodsWith<T>(metadataKey: string, decorator: string, isEnabled = (_: T): boolean => true): Decorated<T>[] {
    const scoped = methodsIn<T>(this.#placeholders, metadataKey)
      .filter(({ value }) => isEnabled(value))
      .map(nameOf);
    if (scoped.length > 0)
      throw new Error(
        `${decorator} would never run ${scoped.join(', ')}, because the provider, or one that it injects, is request-scoped or transient. Move the method to a singleton provider`,
      );
    return methodsIn<T>(this.#singletons, metadataKey);
  }

  /** The names of the methods that have this metadata, in any scope. */
  namesWith(metadataKey: string): string[] {
    return [this.#singletons, this.#placeholders].flatMap((each) => methodsIn(each, metadataKey)).map(nameOf);
  }
}

/** `Class.method`. */
export function nameOf({ instance, key }: Decorated<unknown>): string {
  return `${instance.constructor.name}.${key}`;
}

function methodsIn<T>(instances: Map<object, Wrapper>, metadataKey: string): Decorated<T>[] {
  return [...instances].flatMap(([instance, wrapper]) => methodsOf<T>(instance, wrapper, metadataKey));
}

/** A factory has no placeholder. Only its token can tell the class that it will return. */
function placeholderOf({ instance, token }: Wrapper): unknown {
  return instance ?? (typeof token === 'function' ? Object.create((token.prototype ?? null) as object | null) : null);
}

function methodsOf<T>(instance: object, wrapper: Wrapper, metadataKey: string): Decorated<T>[] {
  const prototype = Object.getPrototypeOf(instance) as object;
  return new MetadataScanner().getAllMethodNames(prototype).flatMap((key) => {
    // The instance may have replaced the method with a bound copy, which has no metadata.
    const value = Reflect.getMetadata(metadataKey, Reflect.get(prototype, key) as object) as T | undefined;
    return value === undefined
      ? []
      : [{ instance, wrapper, key, method: Reflect.get(instance, key) as AnyMethod, value }];
  });
}
