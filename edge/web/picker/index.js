// Importing this module defines `<seatgrid-picker>`, unless there is no DOM.

import { SeatgridPicker } from "./picker.js";

export { DEFAULT_TEXTS } from "./texts.js";
export { SeatgridPicker };

if (globalThis.customElements && !customElements.get("seatgrid-picker")) {
  customElements.define("seatgrid-picker", SeatgridPicker);
}
