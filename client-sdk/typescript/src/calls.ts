// What every method of the client does: it checks its arguments, and then starts its operation.

import { checkArguments, type SchemaName } from "./arguments/schemas.js";
import { builders } from "./commands/build.js";
import type * as api from "./commands/types.js";
import type { Dispatcher, Operation } from "./dispatcher.js";
import { newId } from "./ids.js";
import type { CallOptions } from "./options.js";

export class Calls {
  readonly #dispatcher: Dispatcher;

  constructor(dispatcher: Dispatcher) {
    this.#dispatcher = dispatcher;
  }

  check(name: SchemaName, argument: unknown, options?: unknown): void {
    checkArguments(this.#dispatcher.settings, name, argument, options);
  }

  async run<Request, Result>(
    name: SchemaName,
    operation: Operation<Request, Promise<Result>>,
    request: Request,
    options: CallOptions | undefined,
  ): Promise<Result> {
    this.check(name, request, options);
    return this.#dispatcher.operate((dispatcher) => operation(dispatcher, request, options));
  }

  async *list<Filter, Item>(
    name: SchemaName,
    operation: Operation<Filter, AsyncIterable<Item>>,
    filter: Filter,
    options: CallOptions | undefined,
  ): AsyncGenerator<Item, void> {
    this.check(name, filter, options);
    yield* operation(this.#dispatcher, filter, options);
  }

  /** Not `async`, which would add a promise to every hold. */
  execute<Type extends keyof api.Commands>(
    type: Type,
    request: api.Commands[Type]["request"],
    options: CallOptions | undefined,
  ): Promise<api.Commands[Type]["result"]> {
    try {
      this.check(type, request, options);
      return this.#dispatcher.execute(builders[type](request, newId), options);
    } catch (error) {
      return Promise.reject(error);
    }
  }
}
