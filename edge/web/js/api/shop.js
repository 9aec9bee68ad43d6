// The shop's settings, loaded once before the first page.

import { request } from "./http.js";

/** @import { Schema } from "#api" */

/** @type {Schema<"Shop">} */
export const shop = {
  name: "Tickets",
  time_zone: "UTC",
  payment_provider: null,
  stripe_publishable_key: null,
};

export async function loadShop() {
  Object.assign(shop, (await request("GET", "/shop")).data);
}
