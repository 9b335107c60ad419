import 'reflect-metadata';
import { giveClient } from './client.js';

/** A method of any class. What it returns is a promise, or becomes one. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- Only `any` takes every method.
export type AnyMethod = (...args: any[]) => unknown;

/**
 * A decorator that puts another function in the place of a method. Decorators above and below it
 * keep what they noted at the method, such as `@Cron`.
 */
export function wrapMethod(wrap: (method: AnyMethod, name: string) => AnyMethod): MethodDecorator {
  return (prototype: object, key: string | symbol, descriptor: PropertyDescriptor): void => {
    const method = descriptor.value as AnyMethod | undefined;
    const name = `${prototype.constructor.name}.${String(key)}`;
    if (typeof method !== 'function') throw new TypeError(`${name} is not a method`);
    giveClient(prototype);
    const wrapped = wrap(method, name);
    Object.defineProperty(wrapped, 'name', { value: method.name });
    for (const noted of Reflect.getMetadataKeys(method) as unknown[]) {
      Reflect.defineMetadata(noted, Reflect.getMetadata(noted, method), wrapped);
    }
    descriptor.value = wrapped;
  };
}
