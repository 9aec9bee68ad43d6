// Short names for the schemas that several pages use.

/** @import { Schema } from "#api" */
/** @typedef {Schema<"Show">} Show */
/** @typedef {Schema<"Seat">} Seat */
/** @typedef {Schema<"ZoneTotals">} Zone */
/** @typedef {Schema<"Trip">} SeatMap */
/** @typedef {Schema<"Passenger">} Passenger */
/** @typedef {Schema<"ZoneFares">} ZoneFares */
/** @typedef {Schema<"Booking">} Booking */
/** @typedef {Schema<"Journey">} Journey */
/** @typedef {Schema<"Payment">} Payment */
/** @typedef {Schema<"QueuePlace">} QueuePlace */
/** @typedef {Schema<"Session">} Session */
/** @typedef {Schema<"Meta">} Paging */

export {};
