// The error for a layout file, with its location and a hint.

import { InvalidRequestError } from "../errors.js";
import type { LayoutFileError } from "../generated/seatgrid/v1/types.js";

export interface Location {
  /** From 1. */
  line?: number;
  /** In characters, from 1. */
  column?: number;
  /** The JSON path, such as `coaches[1].rows[0].pattern`. */
  path?: string;
}

/** A layout file cannot be read or is invalid. */
export class LayoutError extends InvalidRequestError {
  readonly file: string;
  readonly location: Location;

  /** @internal */
  constructor(message: string, details: Partial<LayoutFileError>, isFinal = false) {
    const { file = "", line, column, path, hint } = details;
    super("INVALID_LAYOUT", hint ? `${message}\nhint: ${hint}` : message, "layout", false, isFinal);
    this.file = file;
    this.location = { ...(line && { line }), ...(column && { column }), ...(path && { path }) };
  }
}
