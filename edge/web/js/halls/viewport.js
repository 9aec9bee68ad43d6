// The part of the plan that the editor shows.

/** @import { Box, Point } from "./model.js" */

const MARGIN = 45;
const MIN_FITTED = { width: 420, height: 300 };
const [MIN_WIDTH, MAX_WIDTH] = [100, 200_000];

export class Viewport {
  /** Whether the view follows the content. Zooming, panning and dragging end that. */
  isFitted = true;
  #view = { x: 0, y: 0, ...MIN_FITTED };
  #image;

  /** @param {SVGSVGElement} image */
  constructor(image) {
    this.#image = image;
  }

  /** @param {Box} [box] */
  fit({ x0, y0, x1, y1 } = { x0: 0, y0: 0, x1: 0, y1: 0 }) {
    const width = Math.max(x1 - x0 + 2 * MARGIN, MIN_FITTED.width);
    const height = Math.max(y1 - y0 + 2 * MARGIN, MIN_FITTED.height);
    this.#show({ x: (x0 + x1) / 2, y: (y0 + y1) / 2, width, height });
    this.isFitted = true;
  }

  /** @param {number} factor @param {Point} [fixed] The point that stays in its place. */
  zoom(factor, fixed = this.#view) {
    const { x, y, width, height } = this.#view;
    const scale = Math.min(Math.max(width / factor, MIN_WIDTH), MAX_WIDTH) / width;
    this.#show({
      x: fixed.x + (x - fixed.x) * scale,
      y: fixed.y + (y - fixed.y) * scale,
      width: width * scale,
      height: height * scale,
    });
  }

  /** Moves the content. @param {Point} by */
  pan(by) {
    this.#show({ ...this.#view, x: this.#view.x - by.x, y: this.#view.y - by.y });
  }

  /** Pans to a box that is out of sight. @param {Box} box */
  reveal({ x0, y0, x1, y1 }) {
    const { left, top, right, bottom } = this.#image.getBoundingClientRect();
    const from = this.pointAt({ clientX: left, clientY: top });
    const to = this.pointAt({ clientX: right, clientY: bottom });
    if (x1 > from.x && x0 < to.x && y1 > from.y && y0 < to.y) return;
    this.#show({ ...this.#view, x: (x0 + x1) / 2, y: (y0 + y1) / 2 });
  }

  /** @param {{clientX: number, clientY: number}} event @returns {Point} */
  pointAt({ clientX, clientY }) {
    return new DOMPoint(clientX, clientY).matrixTransform(this.#image.getScreenCTM()?.inverse());
  }

  /** @param {Point & {width: number, height: number}} view With its centre. */
  #show(view) {
    const { x, y, width, height } = (this.#view = view);
    this.isFitted = false;
    this.#image.setAttribute("viewBox", `${x - width / 2} ${y - height / 2} ${width} ${height}`);
  }
}
