import { Logger } from '@nestjs/common';
import { MetadataScanner, type DiscoveryService } from '@nestjs/core';
import type { AnyMethod } from './wrap-method.js';

/** A method of a provider, with the value that a decorator has stored as its metadata. */
export interface Decorated<T> {
  readonly instance: object;
  readonly key: string;
  readonly method: AnyMethod;
  readonly value: T;
}

/** The providers and controllers of an application. */
export class Providers {
  readonly singletons = new Set<object>();
  /** In any other scope, Nest has only a placeholder whose constructor has not run. */
  readonly #placeholders = new Set<object>();

  constructor(discovery: DiscoveryService) {
    for (const wrapper of [...discovery.getProviders(), ...discovery.getControllers()]) {
      const instance = wrapper.instance as unknown;
      if (typeof instance !== 'object' || instance === null) continue;
      (wrapper.isDependencyTreeStatic() && !wrapper.isTransient ? this.singletons : this.#placeholders).add(instance);
    }
  }

  /** The singletons' methods that have this metadata. Those of other scopes cause a warning. */
  methodsWith<T>(metadataKey: string, decorator: string): Decorated<T>[] {
    const find = (instances: Set<object>) => [...instances].flatMap((each) => methodsOf<T>(each, metadataKey));
    for (const { instance, key } of find(this.#placeholders))
      new Logger('ZklModule').warn(
        `${key}: ${decorator} is ignored, because ${instance.constructor.name} is request-scoped or transient. Move the method to a singleton provider`,
      );
    return find(this.singletons);
  }
}

function methodsOf<T>(instance: object, metadataKey: string): Decorated<T>[] {
  const prototype = Object.getPrototypeOf(instance) as object;
  return new MetadataScanner().getAllMethodNames(prototype).flatMap((key) => {
    // The instance may have replaced the method with a bound copy, which has no metadata.
    const value = Reflect.getMetadata(metadataKey, Reflect.get(prototype, key) as object) as T | undefined;
    return value === undefined ? [] : [{ instance, key, method: Reflect.get(instance, key) as AnyMethod, value }];
  });
}
