// Points, coordinate frames and bounding boxes. The y axis points down.

export interface Point {
  x: number;
  y: number;
}

/** A clockwise rotation about the origin, followed by a translation. */
export interface Frame {
  at: Point;
  degrees: number;
}

export interface Bounds {
  min: Point;
  max: Point;
}

export const ORIGIN: Point = { x: 0, y: 0 };
export const TAU = 2 * Math.PI;

const ELLIPSE_POINTS = 32;
/** The preferred ratio of a grid's width to its height. */
const ASPECT = 1.6;
/** Up to this many wide boxes are the tiers of a hall, and are placed one behind the other. */
const MAX_TIERS = 4;

export const sum = (values: number[]): number => values.reduce((a, b) => a + b, 0);

export function transform({ at, degrees }: Frame, points: readonly Point[]): Point[] {
  const angle = degrees * (Math.PI / 180);
  const [sin, cos] = [Math.sin(angle), Math.cos(angle)];
  return points.map(({ x, y }) => ({ x: at.x + x * cos - y * sin, y: at.y + x * sin + y * cos }));
}

export function bounds(points: readonly Point[]): Bounds {
  const corner = (pick: (a: number, b: number) => number): Point =>
    points.reduce((a, b) => ({ x: pick(a.x, b.x), y: pick(a.y, b.y) }));
  return { min: corner(Math.min), max: corner(Math.max) };
}

/** Clockwise from the top left. */
export function corners({ min, max }: Bounds): Point[] {
  return [min, { x: max.x, y: min.y }, max, { x: min.x, y: max.y }];
}

/** A rectangle around the origin. */
export function rectangle(width: number, height: number): Point[] {
  return corners({ min: { x: -width / 2, y: -height / 2 }, max: { x: width / 2, y: height / 2 } });
}

/** A polygon that stands for an ellipse around the origin. */
export function ellipse(width: number, height: number): Point[] {
  return Array.from({ length: ELLIPSE_POINTS }, (_, index) => {
    const angle = (TAU * index) / ELLIPSE_POINTS;
    return { x: (width / 2) * Math.cos(angle), y: (height / 2) * Math.sin(angle) };
  });
}

/** Places boxes in lines that are centred below `top`, and returns how far each one moves. */
export function grid(boxes: readonly Bounds[], gap: number, top: Point): Point[] {
  const extents = (line: readonly Bounds[], axis: keyof Point): number[] =>
    line.map(({ min, max }) => max[axis] - min[axis] + gap);
  const [count, ratio] = [boxes.length, sum(extents(boxes, "x")) / sum(extents(boxes, "y"))];
  const lines = Math.max(Math.round(Math.sqrt((count * ratio) / ASPECT)), 1);
  const perLine = count <= MAX_TIERS && ratio > 1 ? 1 : Math.ceil(count / lines);
  const moves: Point[] = [];
  for (let [start, y] = [0, top.y]; start < count; start += perLine) {
    const line = boxes.slice(start, start + perLine);
    const widths = extents(line, "x");
    let x = top.x - (sum(widths) - gap) / 2;
    for (const [index, { min }] of line.entries()) {
      moves.push({ x: x - min.x, y: y - min.y });
      x += widths[index]!;
    }
    y += extents(line, "y").reduce((a, b) => Math.max(a, b));
  }
  return moves;
}
