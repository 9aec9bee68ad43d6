/** The reply of `GET /api/v1/plans/{hash}`. Coordinates are in hundredths. */
export interface PlanDocument {
  seat_size: number;
  bounds: number[];
  zones: { name: string; color?: string | null; capacity?: number | null }[];
  sections: { label: string; outline: number[] }[];
  shapes: {
    kind: string;
    points: number[];
    label: string;
    color?: string | null;
    zone?: number | null;
  }[];
  attribute_names: string[];
  rows: { section: number[]; label: string[]; count: number[]; prefix: string[] };
  seats: {
    name: string[];
    label: string[];
    place: number[];
    zone: number[];
    attributes: number[];
    unit: number[];
    x: number[];
    y: number[];
  };
}

export interface Availability {
  /**
   * A letter per seat of the plan: `f`ree, `h`eld, `p`aying, `s`old, `b`locked or `a`llocated to a
   * channel. Any other letter is shown as taken.
   */
  states: ArrayLike<string>;
  /** A zone with `for_sale: false` has no price, and its places cannot be selected. */
  zones?: { name: string; free: number; for_sale?: boolean | null }[];
  rules?: { whole_units?: boolean; max_seats_per_hold?: number };
}

/** Places that are selected, but not held. */
export interface Choice {
  seats: string[];
  /** Standing places or best available seats, by zone. */
  quantities: Record<string, number>;
}

export interface Hold {
  trip_id: string;
  hold_id: string;
  state: "held" | "paying" | "confirmed";
  seats: string[];
  /** What the buyer saw for each of `seats`. Absent if they have no labels. */
  seat_labels?: string[];
  /** Set only for best available seats. */
  together?: boolean;
  /** Set only for standing places. */
  zone: string | null;
  quantity: number;
  from_stop: number;
  to_stop: number;
  fare_class: string | null;
  expires_at: string | null;
}

/** One seat or one standing place. Its `id` stays the same when it is reseated. */
export interface Place {
  id: string;
  trip_id: string;
  hold_id: string;
  state: Hold["state"];
  /** Null for a standing place, and while it has no place. */
  seat: string | null;
  /** An update has left it without a place on a remaining leg. It stays paid for or sold. */
  displaced?: boolean;
  label: string;
  zone: string;
  from_stop: number;
  to_stop: number;
  /** The names of `from_stop` and `to_stop`. */
  origin?: string | null;
  destination?: string | null;
  fare_class: string | null;
  ticket_type: string | null;
  /** In minor units. Null if the token has no price for it. */
  price: number | null;
  expires_at: string | null;
}

/** A token's places on all of its trips. */
export interface Cart {
  /** Grows when places, stops, ticket types or prices change. Pass it to your checkout. */
  version: number;
  state: "open" | "checkout";
  checkout_version: number | null;
  currency: string | null;
  /** Null unless every place has a price. */
  total: number | null;
  /** The total without confirmed places. */
  due: number | null;
  places: Place[];
  /** Present while a trip's update leaves places without a price. Give the token new terms. */
  outdated?: Outdated[];
}

/** What a token's terms no longer describe on one trip. */
export interface Outdated {
  trip_id: string;
  /** The trip's present id, for the new terms. */
  names_id: string | null;
  /** The trip no longer makes the token's ride. */
  ride: boolean;
  zones: string[];
  /** The ids of the cart's places that have lost their price. */
  places: string[];
}

/** Without `seats` and `quantities`, the selection is held. */
export interface HoldOptions extends Partial<Choice> {
  ticketType?: string;
}

/** The English texts, by the keys that `texts` accepts. */
export const DEFAULT_TEXTS: Readonly<Record<string, string>>;

export class SeatgridPicker extends HTMLElement {
  /** Set it, and `availability`, if the element has neither a token nor `src`. */
  plan: PlanDocument | undefined;
  /** Without it, every seat is free. */
  availability: Availability | undefined;
  /** In minor units, by zone. A token's prices replace them. */
  get prices(): Record<string, number>;
  set prices(prices: Record<string, number> | undefined);
  /** Seat names. Setting them checks no rule and fires no event. */
  get selected(): string[];
  set selected(seats: readonly string[] | undefined);
  get quantities(): Record<string, number>;
  set quantities(quantities: Record<string, number> | undefined);
  /** The token's holds on the trip. */
  readonly holds: Hold[];
  /** Undefined until it has been read, and after the token has ended. */
  readonly cart: Cart | undefined;
  /** Without a token: places that are already the buyer's. They stay selectable. */
  get own(): Choice;
  set own(places: Partial<Choice> | undefined);
  /** Replacements for `DEFAULT_TEXTS`. */
  get texts(): Record<string, string | undefined>;
  set texts(texts: Record<string, string | undefined> | undefined);
  /** Sends the element's requests. Replace it to add credentials. */
  get fetch(): (url: URL, init: RequestInit) => Promise<Response>;
  set fetch(send: ((url: URL, init: RequestInit) => Promise<Response>) | undefined);
  /** Zooms to a seat, unless it is already in view and large enough to select. */
  showSeat(name: string): void;
  showAll(): void;
  /** Reads the cart now, instead of within a few seconds. */
  refresh(): Promise<void>;
  /** Adds places to the cart. Like the next two, it rejects with an error that has a `code`. */
  hold(options?: HoldOptions): Promise<Cart>;
  /** Releases places by id or seat name, or else all on the trip. A table is released whole. */
  release(places?: string | string[]): Promise<Cart>;
  /** `place` is an id or a seat name. */
  setTicketType(place: string, type: string): Promise<Cart>;
}

type PickerEvent = Extract<keyof HTMLElementEventMap, `seatgrid-${string}`>;
type PickerProperty =
  "plan" | "availability" | "prices" | "selected" | "quantities" | "texts" | "fetch";

/** The attributes, properties and event handlers in JSX. */
export type PickerProps = {
  [Name in "token" | "trip" | "api" | "src" | "currency" | "locale"]?: string | undefined;
} & {
  [Name in "from" | "to" | "max"]?: number | string | undefined;
} & {
  [Name in "hold-on-click" | "map-only" | "readonly" | "staff" | "vehicle"]?:
    boolean | "" | undefined;
} & {
  [Name in PickerProperty]?: SeatgridPicker[Name] | undefined;
} & {
  [Name in PickerEvent as `on${Name}`]?: ((event: HTMLElementEventMap[Name]) => void) | undefined;
} & {
  own?: Partial<Choice> | undefined;
  theme?: "light" | "dark" | "auto" | undefined;
};

declare module "react" {
  // These merge with React's, and keep this file valid in a project without React.
  interface HTMLAttributes<T> {}
  interface RefAttributes<T> {}
  namespace JSX {
    interface IntrinsicElements {
      "seatgrid-picker": HTMLAttributes<SeatgridPicker> &
        RefAttributes<SeatgridPicker> &
        PickerProps;
    }
  }
}

declare global {
  interface HTMLElementTagNameMap {
    "seatgrid-picker": SeatgridPicker;
  }
  interface HTMLElementEventMap {
    /** A plan has been drawn. */
    "seatgrid-ready": CustomEvent<object>;
    /** The selection has changed. If the user changed it, `preventDefault` undoes that. */
    "seatgrid-select": CustomEvent<Choice>;
    /** The token's holds on the trip have changed. The list can be empty. */
    "seatgrid-hold": CustomEvent<{ holds: Hold[] }>;
    /** The cart has been read or has changed, in any tab or on any of the token's trips. */
    "seatgrid-cart": CustomEvent<{ cart: Cart | undefined }>;
    /** A hold has ended without the user's action. `holds` are the remaining ones. */
    "seatgrid-expire": CustomEvent<{ holds: Hold[] }>;
    /** With the attribute `inspect`: the user has chosen a sold seat. */
    "seatgrid-inspect": CustomEvent<{ seat: string }>;
    "seatgrid-error": CustomEvent<{ code: string; message: string }>;
  }
}
