import 'reflect-metadata';
import { giveClient } from './client-injection.ts';

/** Any method. Its result is a promise, or is wrapped in one. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- Only `any` takes every method.
export type AnyMethod = (...args: any[]) => unknown;

/**
 * Builds a decorator that replaces a method with a wrapper. The method's metadata is copied to the
 * wrapper, so decorators such as `@Cron` work in either order.
 *
 * @param wrap - Its `decorated` returns the class's method, once all decorators have been applied.
 */
export function wrapMethod(
  wrap: (method: AnyMethod, name: string, decorated: () => AnyMethod) => AnyMethod,
): MethodDecorator {
  return (prototype: object, key: string | symbol, descriptor: PropertyDescriptor): void => {
    const method = descriptor.value as AnyMethod | undefined;
    const name = `${prototype.constructor.name}.${String(key)}`;
    if (typeof method !== 'function') throw new TypeError(`${name} is not a method`);
    giveClient(prototype);
    const wrapped = wrap(method, name, () => Reflect.get(prototype, key) as AnyMethod);
    Object.defineProperty(wrapped, 'name', { value: method.name });
    for (const noted of Reflect.getMetadataKeys(method) as unknown[]) {
      Reflect.defineMetadata(noted, Reflect.getMetadata(noted, method), wrapped);
    }
    descriptor.value = wrapped;
  };
}
