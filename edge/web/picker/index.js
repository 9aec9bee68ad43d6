// Importing this module defines `<seatgrid-picker>`, unless there is no DOM.

import { Connection } from "./connection.js";
import * as panels from "./panels.js";
import { definePicker } from "./picker.js";
import { sourceOf } from "./source.js";
import * as summary from "./summary.js";

export { SeatgridPicker } from "./picker.js";
export { DEFAULT_TEXTS } from "./texts.js";

definePicker({ Connection, sourceOf, ...panels, ...summary });
