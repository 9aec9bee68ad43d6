// Pans and zooms a drawing. Panning is native scrolling, so it has the platform's inertia, and a
// swipe past the plan's edge scrolls the page.

import { h } from "./dom.js";
import { centerOf, distance, fitScale, sizeOf } from "./geometry.js";

/** @import { Box, Point } from "./geometry.js" */

/** Scales are in pixels per plan unit. The whole plan is never shown larger than this. */
export const MAX_FIT_SCALE = 1.8;
const MAX_SCALE = 2.6;
const ANIMATION_MS = 280;
const DRAG_THRESHOLD_PX = 5;

export class Viewport {
  scale = 0;
  minScale = 0;
  #drawing;
  #bounds;
  #onMove;
  #size = { width: 0, height: 0 };
  #animation = 0;

  /**
   * @param {SVGSVGElement} drawing
   * @param {Box} bounds
   * @param {(settled: boolean) => void} onMove `settled` is false if more movement may follow.
   */
  constructor(drawing, bounds, onMove) {
    this.#drawing = drawing;
    this.#bounds = bounds;
    this.#onMove = onMove;
    const { width, height } = sizeOf(bounds);
    drawing.setAttribute("viewBox", `${bounds.x0} ${bounds.y0} ${width} ${height}`);
    this.element = h("div", { class: "viewport", dir: "ltr" }, drawing);
    this.element.addEventListener("scroll", () => onMove(false));
    this.element.addEventListener("wheel", (event) => this.#onWheel(event), { passive: false });
    this.#listenToDrags();
    this.#listenToPinches();
  }

  get isZoomed() {
    return this.scale > this.minScale * 1.01;
  }

  get canZoomIn() {
    return this.scale < MAX_SCALE * 0.99;
  }

  /** The visible part of the plan. @returns {Box} */
  get view() {
    const { x, y } = this.#toPlan({ x: 0, y: 0 });
    const { width, height } = this.#size;
    return { x0: x, y0: y, x1: x + width / this.scale, y1: y + height / this.scale };
  }

  /** Adapts to the space that the page offers. The height follows the plan's proportions. */
  resize() {
    const [wasZoomed, center] = [this.isZoomed, centerOf(this.scale ? this.view : this.#bounds)];
    const { element } = this;
    const plan = sizeOf(this.#bounds);
    const scale = Math.min(MAX_FIT_SCALE, element.clientWidth / plan.width);
    element.style.setProperty("--content-height", `${Math.ceil(plan.height * scale)}px`);
    element.classList.toggle("dense", scale < 1);
    this.#size = { width: element.clientWidth, height: element.clientHeight };
    this.minScale = this.scaleFor(this.#bounds);
    this.moveTo(center, wasZoomed ? this.scale : 0, false);
  }

  /** @param {Box} box */
  scaleFor(box) {
    return Math.min(MAX_FIT_SCALE, fitScale(box, this.#size.width, this.#size.height));
  }

  /** @param {Point} center @param {number} wanted @param {boolean} animated */
  moveTo(center, wanted, animated) {
    const middle = { x: this.#size.width / 2, y: this.#size.height / 2 };
    const [from, first, last] = [this.#toPlan(middle), this.scale, this.#clamp(wanted)];
    const instant = !animated || matchMedia("(prefers-reduced-motion: reduce)").matches;
    const start = performance.now();
    const step = () => {
      const time = (performance.now() - start) / ANIMATION_MS;
      if (instant || time >= 1) return this.#place(center, middle, last, true);
      const eased = 1 - (1 - time) ** 3;
      // Interpolating the view's width, not the scale, keeps every point on a straight path.
      const scale = 1 / (1 / first + (1 / last - 1 / first) * eased);
      const x = from.x + (center.x - from.x) * eased;
      this.#place({ x, y: from.y + (center.y - from.y) * eased }, middle, scale, false);
      this.#animation = requestAnimationFrame(step);
    };
    step();
  }

  /** @param {number} factor */
  zoomBy(factor) {
    this.moveTo(centerOf(this.view), this.scale * factor, true);
  }

  /** The point of the plan under a pointer. @param {{clientX: number, clientY: number}} event */
  pointAt(event) {
    return this.#toPlan(this.#offsetOf(event));
  }

  /** @param {Point} point @returns {Point} Pixels from the viewport's corner. */
  toPixels({ x, y }) {
    const { x0, y0 } = this.view;
    return { x: (x - x0) * this.scale, y: (y - y0) * this.scale };
  }

  /** @param {Point} pixels @returns {Point} */
  #toPlan({ x, y }) {
    const { width, height } = sizeOf(this.#bounds);
    // A drawing that is smaller than the viewport is centred in it.
    const left = Math.max(0, this.#size.width - width * this.scale) / 2;
    const top = Math.max(0, this.#size.height - height * this.scale) / 2;
    return {
      x: this.#bounds.x0 + (x + this.element.scrollLeft - left) / this.scale,
      y: this.#bounds.y0 + (y + this.element.scrollTop - top) / this.scale,
    };
  }

  /** @param {{clientX: number, clientY: number}} event */
  #offsetOf({ clientX, clientY }) {
    const { left, top } = this.element.getBoundingClientRect();
    return { x: clientX - left, y: clientY - top };
  }

  /** @param {number} scale */
  #clamp(scale) {
    return Math.max(this.minScale, Math.min(MAX_SCALE, scale));
  }

  /**
   * Shows a point of the plan at a pixel of the viewport, as far as the plan's edges allow.
   * @param {Point} point
   * @param {Point} pixels
   * @param {number} scale
   * @param {boolean} settled
   */
  #place(point, pixels, scale, settled) {
    cancelAnimationFrame(this.#animation);
    this.scale = this.#clamp(scale);
    const { width, height } = sizeOf(this.#bounds);
    this.#drawing.style.width = `${width * this.scale}px`;
    this.#drawing.style.height = `${height * this.scale}px`;
    this.element.classList.toggle("zoomed", this.isZoomed);
    this.element.scrollTo(
      (point.x - this.#bounds.x0) * this.scale - pixels.x,
      (point.y - this.#bounds.y0) * this.scale - pixels.y,
    );
    this.#onMove(settled);
  }

  /** The wheel scrolls the page until the user has turned to the map. @param {WheelEvent} event */
  #onWheel(event) {
    const inUse = this.isZoomed || this.element.matches(":focus-within");
    const wanted = event.deltaY < 0 ? this.minScale < 1 || this.isZoomed : this.isZoomed;
    const vertical = Math.abs(event.deltaY) > Math.abs(event.deltaX);
    // A pinch on a trackpad arrives as a wheel event with the Ctrl key.
    if (!event.ctrlKey && !(inUse && wanted && vertical)) return;
    event.preventDefault();
    const pixels = event.deltaY * (event.deltaMode === 0 ? 1 : 30) * (event.ctrlKey ? 4 : 1);
    const factor = Math.exp(-Math.max(-150, Math.min(150, pixels)) / 400);
    this.#place(this.pointAt(event), this.#offsetOf(event), this.scale * factor, false);
  }

  #listenToDrags() {
    const { element } = this;
    /** @type {{point: Point, pixels: Point} | undefined} */
    let grip;
    let dragged = false;
    element.addEventListener("pointerdown", (event) => {
      const grips = event.pointerType === "mouse" && event.button === 0 && this.isZoomed;
      grip = grips ? { point: this.pointAt(event), pixels: this.#offsetOf(event) } : undefined;
      dragged = false;
    });
    element.addEventListener("pointermove", (event) => {
      if (event.buttons !== 1) grip = undefined;
      if (!grip) return;
      const pixels = this.#offsetOf(event);
      dragged ||= distance(pixels, grip.pixels) > DRAG_THRESHOLD_PX;
      if (!dragged) return;
      element.setPointerCapture(event.pointerId);
      this.#place(grip.point, pixels, this.scale, false);
    });
    /** @param {Event} event */
    const ignoreAfterDrag = (event) => {
      if (dragged) event.stopImmediatePropagation();
      dragged = false;
    };
    element.addEventListener("click", ignoreAfterDrag, { capture: true });
  }

  #listenToPinches() {
    /** @type {{point: Point, scalePerPixel: number} | undefined} */
    let pinch;
    /** @param {TouchEvent} event */
    const onTouch = (event) => {
      if (event.touches.length !== 2 || event.type === "touchstart") pinch = undefined;
      if (event.touches.length !== 2) return;
      if (event.cancelable) event.preventDefault();
      const [a, b] = [...event.touches].map((touch) => this.#offsetOf(touch));
      const [middle, span] = [{ x: (a.x + b.x) / 2, y: (a.y + b.y) / 2 }, distance(a, b) || 1];
      pinch ??= { point: this.#toPlan(middle), scalePerPixel: this.scale / span };
      this.#place(pinch.point, middle, pinch.scalePerPixel * span, false);
    };
    this.element.addEventListener("touchstart", onTouch, { passive: false });
    this.element.addEventListener("touchmove", onTouch, { passive: false });
  }
}
