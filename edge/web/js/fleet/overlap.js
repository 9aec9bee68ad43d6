// The confirmation that a vehicle or a hall may have two trips at once.

import { hasCode } from "../api/http.js";
import { checkbox } from "../console/ui.js";
import { fill, h } from "../ui/dom.js";

/** A checkbox that appears in a form once the API has refused the vehicle or the hall. */
export class OverlapConsent {
  element = h("div", "overlap-consent");

  /** The request's `if_vehicle_free` or `if_hall_free`. */
  get isMissing() {
    return !this.element.querySelector("input")?.checked;
  }

  /**
   * A rejection handler.
   * @param {unknown} error
   * @returns {never}
   */
  ask = (error) => {
    const isHall = hasCode(error, "HALL_BUSY");
    if (error instanceof Error && (isHall || hasCode(error, "VEHICLE_BUSY"))) {
      const label = `Allow both ${isHall ? "shows" : "trips"} at the same time`;
      fill(this.element, checkbox(label, { name: "overlap" }));
      // The checkbox takes the place of the API's advice.
      error.message = error.message.replace(/; to allow both, .*$/, "");
    }
    throw error;
  };
}
