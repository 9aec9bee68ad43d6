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
  zones?: { name: string; free: number }[];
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
  /** Set only for standing places. */
  zone: string | null;
  quantity: number;
  from_stop: number;
  to_stop: number;
  fare_class: string | null;
  expires_at: string | null;
}

/** The English texts, by the keys that `texts` accepts. */
export const DEFAULT_TEXTS: Readonly<Record<string, string>>;

export class SeatgridPicker extends HTMLElement {
  /** Set it, and `availability`, if the element has neither a token nor `src`. */
  plan: PlanDocument | undefined;
  /** Without it, every seat is free. */
  availability: Availability | undefined;
  /** In minor units, by zone. A token's prices replace them. */
  prices: Record<string, number>;
  /** Seat names. Setting them checks no rule and fires no event. */
  selected: string[];
  quantities: Record<string, number>;
  /** The token's holds on the trip. */
  readonly holds: Hold[];
  /** Replacements for `DEFAULT_TEXTS`. */
  texts: Record<string, string | undefined>;
  /** Sends the element's requests. Replace it to add credentials. */
  fetch: (url: URL, init: RequestInit) => Promise<Response>;
  /** Zooms to a seat, unless it is already in view and large enough to select. */
  showSeat(name: string): void;
  showAll(): void;
  /** Reads the token's holds again, for example after your server has confirmed them. */
  refresh(): Promise<void>;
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
    /** A hold has ended without the user's action. `holds` are the remaining ones. */
    "seatgrid-expire": CustomEvent<{ holds: Hold[] }>;
    "seatgrid-error": CustomEvent<{ code: string; message: string }>;
  }
}
