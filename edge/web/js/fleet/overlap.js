// The confirmation that a vehicle may have two trips at once.

import { hasCode } from "../api/http.js";
import { checkbox } from "../console/ui.js";
import { fill, h } from "../ui/dom.js";

/** A checkbox that appears in a form once the API has refused the vehicle. */
export class OverlapConsent {
  element = h("div", "overlap-consent");

  /** The request's `if_vehicle_free`. */
  get isMissing() {
    return !this.element.querySelector("input")?.checked;
  }

  /**
   * A rejection handler.
   * @param {unknown} error
   * @returns {never}
   */
  ask = (error) => {
    if (hasCode(error, "VEHICLE_BUSY")) {
      fill(this.element, checkbox("Allow both trips at the same time", { name: "overlap" }));
    }
    throw error;
  };
}
