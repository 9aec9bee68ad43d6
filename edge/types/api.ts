// Finds the types of a request in the generated openapi.d.ts, by its method and path.
//
// A path must have a literal type. Write it in the call, or cast it with `@type {const}`.

import type { components, paths } from "./openapi.js";

type Schemas = components["schemas"];

/** The optional fields that the shop's routes omit when empty. They send all others, as null. */
type Omitted =
  | "available_with_changes"
  | "classes"
  | "estimated"
  | "id"
  | "matches"
  | "other_returns"
  | "platform"
  | "regular_prices"
  | "source_key"
  | "station"
  | "total_capped"
  | `expected_${string}`;

/** A schema as a response has it. The document marks every nullable field as optional. */
type Received<T> = T extends (infer Item)[]
  ? Received<Item>[]
  : T extends object
    ? { [K in keyof T as Exclude<K, Omitted>]-?: Received<T[K]> } & Pick<T, Omitted & keyof T>
    : T;

/** A named schema in a response. */
export type Schema<Name extends keyof Schemas> = Received<Schemas[Name]>;
/** A named schema in a request. */
export type Input<Name extends keyof Schemas> = Schemas[Name];

export type Method = "GET" | "POST" | "PUT" | "DELETE";

type Routes = { [P in keyof paths as P extends `/api/v1${infer Route}` ? Route : never]: paths[P] };
type Segment<S> = S extends `{${string}}` ? string : S;
type Segments<P> = P extends `${infer Head}/${infer Tail}`
  ? [Segment<Head>, ...Segments<Tail>]
  : [Segment<P>];

/** As in the router, a fixed route takes precedence over one with parameters. */
type RouteOf<P> = P extends `${infer Path}?${string}`
  ? RouteOf<Path>
  : P extends keyof Routes
    ? P
    : { [R in keyof Routes]: Segments<P> extends Segments<R> ? R : never }[keyof Routes];

type Lookup<T, K> = K extends string ? (T extends Record<K, infer Value> ? Value : never) : never;
type Operation<M extends Method, P> = Lookup<Lookup<Routes, RouteOf<P>>, Lowercase<M>>;

type Content<T> = T extends { content: infer Media }
  ? Media extends { "application/json": infer Json }
    ? Json
    : Blob
  : never;

/** A route that can answer at once answers 202 with another body only on request. */
type Success<O> = O extends { responses: infer R }
  ? Content<R[keyof R & (201 extends keyof R ? 200 | 201 : 200 | 202)]>
  : never;
type DataOf<T> = T extends { data: infer D } ? Received<D> : T;
type MetaOf<T> = T extends { meta: infer Meta } ? Received<Meta> : undefined;
type RequestBody<O> = O extends { requestBody?: infer B } ? Content<B> : never;

/** `P`, if the API has such a route. */
export type Path<M extends Method, P extends string> = [Operation<M, P>] extends [never]
  ? `unknown route: ${M} ${NoInfer<P>}`
  : P;
export type Body<M extends Method, P> = RequestBody<Operation<M, P>>;
export type Data<M extends Method, P> = DataOf<Success<Operation<M, P>>>;
export interface Reply<M extends Method, P> {
  data: Data<M, P>;
  meta: MetaOf<Success<Operation<M, P>>>;
  /** It is the reply to an earlier request with the same key. */
  isReplayed: boolean;
}

/** The routes that return a list in pages. */
export type PagedPath = {
  [R in keyof Routes]: Routes[R]["get"] extends { responses: { 200: infer Ok } }
    ? Content<Ok> extends { meta: { page: number } }
      ? R
      : never
    : never;
}[keyof Routes];

export interface RequestOptions<B> {
  /** Sent as JSON, unless it is a `Blob`. */
  body?: B;
  headers?: Record<string, string>;
  /** The Idempotency-Key. `userRequest` sets it. */
  key?: string;
  /**
   * What a change is for, if only its body says so. An unanswered change then does not hold up one
   * for another subject. The browser stores it, so it must not be personal data.
   */
  subject?: string;
  /** The request changes nothing, or is safe to repeat. It gets no key. */
  idempotent?: boolean;
  /** Returns the response's body as a `Blob` in `data`. */
  file?: boolean;
}

export type Requester = <M extends Method, P extends string>(
  method: M,
  path: Path<M, P>,
  options?: RequestOptions<Body<M, P>>,
) => Promise<Reply<M, P>>;

export type Command = <P extends string>(
  path: Path<"POST", P>,
  body?: Body<"POST", P>,
  subject?: string,
) => Promise<Reply<"POST", P>>;

/** The columns of a seat list that was refused because some of them are unknown. */
export interface OpenMapping {
  lacks_seat: boolean;
  columns: ListColumn[];
  column_meanings: string[];
  value_meanings: string[];
}

export interface ListColumn {
  name: string;
  examples: string[];
  meaning: string | null;
  unknown_values: string[];
}

/** The entries of an error's `details` that the shop reads. The document leaves them open. */
export interface ErrorDetails {
  field?: string;
  /** Of the record that an earlier attempt has created. */
  id?: string;
  line?: number;
  column?: number;
  open_mapping?: OpenMapping;
  show_id?: string;
  /** The present one, if it differs from the one that was confirmed. */
  amount?: number;
  /** How many are in the way. */
  bookings?: number;
  trip?: number;
  version?: number;
  suggestions?: string[];
  alternatives?: string[];
  ticket?: Schema<"Ticket">;
  checked_in_at?: string;
  /** Of the payment issue that blocks a payout. */
  issue_kind?: string;
  title?: string;
  venue?: string | null;
  time_zone?: string;
}
