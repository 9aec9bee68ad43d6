// Short names for the schemas that several pages use.

/** @import { Schema } from "#api" */
/** @import { Plan } from "../../picker/plan.js" */
/** @typedef {Schema<"Show">} Show */
/** @typedef {{name: string, zone: string, attributes: string[], unit: number, state: string}} Seat */
/** @typedef {Schema<"ZoneTotals">} Zone */
/** @typedef {Omit<Schema<"Trip">, "seats"> & {seats: Seat[], plan: Plan, plan_url: string}} SeatMap */
/** @typedef {Schema<"Passenger">} Passenger */
/** @typedef {Schema<"ZoneFares">} ZoneFares */
/** @typedef {Schema<"Booking">} Booking */
/** @typedef {Schema<"Journey">} Journey */
/** @typedef {Schema<"Payment">} Payment */
/** @typedef {Schema<"QueuePlace">} QueuePlace */
/** @typedef {Schema<"Session">} Session */
/** @typedef {Schema<"Meta">} Paging */

export {};
