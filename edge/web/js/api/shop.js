// The shop's settings, loaded once before the first page.

import { request } from "./http.js";

export const shop = {
  name: "Tickets",
  time_zone: "UTC",
  /** @type {"stripe" | "sandbox" | null} */
  payment_provider: null,
  /** @type {string | null} */
  stripe_publishable_key: null,
};

export async function loadShop() {
  Object.assign(shop, (await request("GET", "/shop")).data);
}
