// The fields of the API's responses that the shop reads. See docs/HTTP.md.

/**
 * @typedef {object} Stop
 * @property {string} name
 * @property {string | null} arrival
 * @property {string | null} departure
 * @property {boolean} no_boarding
 * @property {boolean} no_alighting
 */

/**
 * @typedef {object} Show
 * @property {string} id
 * @property {string | null} event_id Null for a journey.
 * @property {string} title
 * @property {string} venue
 * @property {Stop[]} stops At least two.
 * @property {string[]} time_zones One per stop.
 * @property {string | null} starts_at
 * @property {string | null} ends_at
 * @property {string} currency
 * @property {number} min_price
 * @property {boolean} waiting_room
 */

/**
 * @typedef {object} Seat
 * @property {string} name
 * @property {string} zone
 * @property {"free" | "held" | "paying" | "sold" | "blocked"} state
 * @property {number} deck
 * @property {number | null} row Counted through all decks.
 * @property {number} place Position in the row, counting aisles.
 * @property {string[]} attributes
 */

/**
 * @typedef {object} Rules
 * @property {string | null} sale_opens_at
 * @property {string | null} sale_closes_at
 * @property {number} max_seats_per_buyer
 * @property {number} max_seats_per_hold
 */

/** @typedef {{name: string, general_admission: boolean, totals: {free: number}}} Zone */

/**
 * @typedef {object} SeatMap
 * @property {number} version
 * @property {boolean} frozen
 * @property {boolean} closed
 * @property {Stop[]} stops
 * @property {Rules} rules
 * @property {{free: number}} totals
 * @property {Zone[]} zones
 * @property {Seat[]} seats
 */

/** @typedef {"adult" | "child" | "student" | "senior"} Passenger */
/** @typedef {{zone: string, available: number, prices: Record<Passenger, number>}} ZoneFares */
/** @typedef {{passenger: Passenger, zone: string, quantity: number, price: number}} Fare */

/**
 * @typedef {object} Booking
 * @property {string} id
 * @property {string | null} journey_id
 * @property {string} show_id
 * @property {string | null} event_id
 * @property {string} title
 * @property {string} venue
 * @property {string} origin
 * @property {string} destination
 * @property {string | null} departs_at
 * @property {string | null} arrives_at
 * @property {string[]} time_zones Of the origin and the destination.
 * @property {string[]} seats
 * @property {string | null} zone
 * @property {number} quantity
 * @property {Fare[]} fares
 * @property {number} amount
 * @property {string} currency
 * @property {"reserved" | "paying" | "confirming" | "review" | "confirmed" | "expired"
 *   | "cancelled"} status
 * @property {string | null} expires_at
 * @property {string | null} payment_id
 * @property {Payment["status"] | null} payment_status
 * @property {string | null} end_reason
 */

/**
 * The bookings that one payment pays for. A single booking can be read as a journey too.
 * @typedef {object} Journey
 * @property {string} id
 * @property {Booking["status"]} status
 * @property {number} amount
 * @property {string} currency
 * @property {string | null} expires_at
 * @property {string | null} payment_id
 * @property {Booking[]} bookings
 */

/**
 * @typedef {object} Payment
 * @property {string} id
 * @property {"pending" | "processing" | "success" | "failed" | "refunding" | "refunded"} status
 * @property {number} amount
 * @property {string} currency
 * @property {"stripe" | "sandbox"} provider
 * @property {string | null} transaction_id
 * @property {string | null} client_secret
 * @property {string | null} failed_reason
 */

/**
 * @typedef {object} QueuePlace
 * @property {"waiting" | "admitted" | "expired" | "sold_out" | "closed"} status
 * @property {number} position
 * @property {string | null} queue_token
 * @property {string | null} expires_at
 */

/**
 * @typedef {object} User
 * @property {string} id
 * @property {string} email
 * @property {string} full_name
 * @property {string | null} phone
 * @property {"user" | "organizer" | "admin"} role
 */
/** @typedef {{access_token: string, refresh_token: string, user: User}} Session */
/** @typedef {{page: number, per_page: number, total: number}} Paging */
/**
 * @template T
 * @typedef {{data: T, meta: Paging}} Envelope
 */

export {};
