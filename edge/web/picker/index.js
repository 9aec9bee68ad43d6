// Importing this module defines `<seatgrid-picker>`, unless there is no DOM.

import { Api } from "./api.js";
import { Connection } from "./connection.js";
import * as panels from "./panels.js";
import { definePicker } from "./picker.js";
import { Session } from "./session.js";

export { SeatgridPicker } from "./picker.js";
export { DEFAULT_TEXTS } from "./texts.js";

definePicker({ Api, Connection, Session, panels });
