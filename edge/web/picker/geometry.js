// Points, boxes and polygons. The y axis points down.

/** @typedef {{x: number, y: number}} Point */
/** @typedef {{x0: number, y0: number, x1: number, y1: number}} Box */

/** @param {Point[]} points @returns {Box} */
export function boxOf(points) {
  const { x = 0, y = 0 } = points.at(0) ?? {};
  const box = { x0: x, y0: y, x1: x, y1: y };
  for (const { x, y } of points) {
    box.x0 = Math.min(box.x0, x);
    box.y0 = Math.min(box.y0, y);
    box.x1 = Math.max(box.x1, x);
    box.y1 = Math.max(box.y1, y);
  }
  return box;
}

/** @param {Box} box @param {number} margin @returns {Box} */
export function grown({ x0, y0, x1, y1 }, margin) {
  return { x0: x0 - margin, y0: y0 - margin, x1: x1 + margin, y1: y1 + margin };
}

/** @param {Box} box */
export function sizeOf({ x0, y0, x1, y1 }) {
  return { width: x1 - x0, height: y1 - y0 };
}

/** @param {Box} box @returns {Point} */
export function centerOf({ x0, y0, x1, y1 }) {
  return { x: (x0 + x1) / 2, y: (y0 + y1) / 2 };
}

/** @param {Box} box @param {Point} point */
export function contains({ x0, y0, x1, y1 }, { x, y }) {
  return x >= x0 && x <= x1 && y >= y0 && y <= y1;
}

/** @param {Box} a @param {Box} b */
export function overlaps(a, b) {
  return a.x0 < b.x1 && b.x0 < a.x1 && a.y0 < b.y1 && b.y0 < a.y1;
}

/** @param {Point} a @param {Point} b */
export function distance(a, b) {
  return Math.hypot(a.x - b.x, a.y - b.y);
}

/** The scale at which a box fills a space. @param {Box} box @param {number} w @param {number} h */
export function fitScale(box, w, h) {
  const { width, height } = sizeOf(box);
  return Math.min(w / width, h / height);
}

/** @param {Point[]} polygon */
export function areaOf(polygon) {
  const twice = polygon.reduce((sum, a, index) => {
    const b = polygon[(index + 1) % polygon.length];
    return sum + a.x * b.y - b.x * a.y;
  }, 0);
  return Math.abs(twice) / 2;
}

/** @param {Point[]} polygon */
export function pathOf(polygon) {
  return polygon.length > 0 ? `M${polygon.map(({ x, y }) => `${x} ${y}`).join("L")}Z` : "";
}

/**
 * @template T
 * @param {T[]} items
 * @param {(item: T) => number} cost Infinite for an item that does not qualify.
 * @returns {T | undefined}
 */
export function cheapest(items, cost) {
  let best;
  let least = Infinity;
  for (const item of items) {
    const value = cost(item);
    if (value < least) [best, least] = [item, value];
  }
  return best;
}

/**
 * The next item in a direction. One in the same line is preferred to a closer one beside it.
 * @template {Point} T
 * @param {T[]} items
 * @param {Point} from
 * @param {Point} direction A unit vector.
 */
export function neighbour(items, from, direction) {
  return cheapest(items, ({ x, y }) => {
    const ahead = (x - from.x) * direction.x + (y - from.y) * direction.y;
    const across = Math.abs((x - from.x) * direction.y - (y - from.y) * direction.x);
    return ahead > 0 && across <= 2 * ahead ? ahead + 3 * across : Infinity;
  });
}
