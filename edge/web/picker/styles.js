// The element's CSS. A constructed sheet needs neither a request nor an exception in a page's CSP.

const DARK = `
  --text: var(--seatgrid-text, #e8edf6);
  --muted: var(--seatgrid-muted, #a7b3c7);
  --surface: var(--seatgrid-surface, #1b2433);
  --background: var(--seatgrid-background, #111824);
  --line: var(--seatgrid-line, #39455a);
  --taken: var(--seatgrid-taken, #4d5a70);
  --accent: var(--seatgrid-accent, #8fb4ff);
  --on-accent: var(--seatgrid-on-accent, #0d1626);
  color-scheme: dark;
`;

const FRAME = `
:host { display: block; }
.container { container-type: inline-size; }
.sizer { display: grid; grid-template-columns: minmax(14em, 60em); overflow: hidden; }
:host([hidden]), [hidden] { display: none !important; }
* { box-sizing: border-box; margin: 0; }
.picker {
  --text: var(--seatgrid-text, #16233a);
  --muted: var(--seatgrid-muted, #55637a);
  --surface: var(--seatgrid-surface, #fff);
  --background: var(--seatgrid-background, #f4f6fa);
  --line: var(--seatgrid-line, #d9dfea);
  --taken: var(--seatgrid-taken, #bcc5d4);
  --accent: var(--seatgrid-accent, #1d56d8);
  --on-accent: var(--seatgrid-on-accent, #fff);
  --radius: var(--seatgrid-radius, 10px);
  --height: var(--seatgrid-height, min(70vh, 44rem));
  display: flex; flex-direction: column; gap: .75em;
  color: var(--text); color-scheme: light; line-height: 1.4; overflow-wrap: anywhere;
}
:host([theme="dark"]) .picker { ${DARK} }
@media (prefers-color-scheme: dark) { :host([theme="auto"]) .picker { ${DARK} } }
.main, .side { display: flex; flex-direction: column; gap: .75em; }
.side, .contents { display: contents; }
@container (min-width: 52em) {
  .columns { display: grid; gap: 1em; grid-template-columns: minmax(0, 1fr) 20em; }
  .columns .side { display: flex; }
}
ul { padding: 0; list-style: none; }
small { display: block; color: var(--muted); font-size: .82em; }
strong { font-weight: 600; }
:focus-visible { outline: 3px solid var(--accent); outline-offset: 1px; }
`;

const CONTROLS = `
button, select {
  min-height: 2.75em; padding: 0 .8em; border: 1px solid var(--line); border-radius: var(--radius);
  background: var(--surface); color: inherit; font: inherit; cursor: pointer;
  touch-action: manipulation;
}
button:hover, select:hover { border-color: var(--muted); }
select:disabled { cursor: default; }
button[aria-disabled] { border-color: var(--line); opacity: .45; cursor: default; }
.action { display: grid; border-radius: var(--radius); }
.action.sticky { position: sticky; bottom: .75em; box-shadow: 0 4px 14px #0003; }
.primary { border: 0; background: var(--accent); color: var(--on-accent); font-weight: 600; }
.icon { display: grid; flex: none; place-items: center; width: 2.75em; padding: 0; }
.icon svg {
  width: 1.15em; fill: none; stroke: currentColor; stroke-width: 2;
  stroke-linecap: round; stroke-linejoin: round;
}
.spread { display: flex; justify-content: space-between; align-items: center; gap: .75em; }
.stops { display: grid; grid-template-columns: 1fr 1fr; gap: .75em; }
.stops label { display: grid; gap: .2em; }
.stops select { width: 100%; }
.panel {
  display: grid; gap: .6em; padding: 1em; border: 1px solid var(--line);
  border-radius: var(--radius); background: var(--surface);
}
.holds { border-color: var(--accent); }
.title { font-weight: 600; }
.panel ul { display: grid; gap: .5em; }
.zones li, .stepper { display: flex; align-items: center; gap: .5em; }
.zones .name { flex: 1; }
.stepper { gap: .15em; }
.stepper span { min-width: 1.5em; text-align: center; }
.lines, [role="timer"] { font-size: .92em; font-variant-numeric: tabular-nums; }
.lines li { display: flex; align-items: center; gap: .5em; }
.lines .name { display: grid; flex: 1; gap: .25em; justify-items: start; min-width: 0; }
.lines .price { flex: none; }
.lines select { max-width: 100%; min-height: 2.4em; padding-inline: .5em .8em; }
.lines .icon { margin-inline-end: -.5em; border-color: transparent; color: var(--muted); }
.lines:has(.icon:not([hidden])) .total { padding-inline-end: 2.75em; }
.total { padding-top: .5em; border-top: 1px solid var(--line); font-weight: 600; }
.notice {
  display: flex; flex-wrap: wrap; align-items: center; justify-content: space-between; gap: .5em;
  padding: .6em .9em; border-inline-start: 4px solid var(--accent); border-radius: 4px;
  background: var(--background); font-size: .92em;
}
.notice.empty { position: absolute; padding: 0; border: 0; }
.legend {
  display: flex; flex-wrap: wrap; align-items: center; gap: .4em .5em;
  color: var(--muted); font-size: .85em;
}
.legend li, .chip { display: flex; align-items: center; gap: .4em; }
.legend li:not(:has(button)) { padding-inline: .3em; }
.legend strong { color: var(--text); white-space: nowrap; }
.chip { min-height: 2.4em; border-radius: 1.2em; text-align: start; }
.chip[aria-pressed="true"] { border-color: var(--text); box-shadow: 0 0 0 1px var(--text); }
.swatch { flex: none; width: 1.25em; height: 1.25em; }
`;

const MAP = `
.map { display: grid; gap: .5em; grid-template-columns: minmax(0, 1fr); }
.toolbar, .zoom { display: flex; gap: .35em; }
.toolbar select { min-width: 0; max-width: 22em; text-overflow: ellipsis; }
.zoom { margin-inline-start: auto; }
.fits:not(:has(.zoomed)) .toolbar { display: none; }
.frame { position: relative; }
.viewport {
  display: flex; height: min(var(--content-height), var(--height)); overflow: auto;
  border-radius: var(--radius); background: var(--background); scrollbar-width: none;
  touch-action: pan-x pan-y; user-select: none; -webkit-user-select: none;
  -webkit-tap-highlight-color: transparent;
}
.viewport.dense { min-height: min(24em, var(--height)); }
.viewport.zoomed { cursor: grab; }
.tooltip {
  position: absolute; width: max-content; max-width: min(100%, 20em); padding: .4em .7em;
  border-radius: 6px; background: var(--text); color: var(--surface); font-size: .82em;
  box-shadow: 0 4px 14px #0003; pointer-events: none;
}
.tooltip strong { display: block; }
.plan { flex: none; margin: auto; outline-offset: -3px; }
text {
  fill: var(--muted); stroke: none; font-weight: 600; text-anchor: middle;
  dominant-baseline: central; text-rendering: geometricPrecision; pointer-events: none;
}
.dimmed { opacity: .18; }
`;

const AREAS = `
.outline, .shape path { stroke-linejoin: round; vector-effect: non-scaling-stroke; }
.outline { fill: var(--surface); stroke: var(--line); stroke-width: 1.5; }
.outline.hidden { display: none; }
.small.vehicle .outline {
  stroke: var(--surface); stroke-width: 14; vector-effect: none;
  filter: drop-shadow(0 0 .8px var(--muted));
}
.front path { fill: var(--line); }
.front text { font-size: 11px; letter-spacing: 1px; text-transform: uppercase; }
.section { outline: none; }
.section[role] { cursor: pointer; }
.section[data-look="taken"] .outline { --color: var(--taken); }
[data-level="overview"] .outline {
  fill: var(--color); fill-opacity: calc(.14 + .36 * var(--share));
  stroke: var(--color); stroke-width: 1;
}
.section[role]:hover .outline { stroke: var(--color); stroke-width: 2.5; }
.section[role][data-look="selected"] .outline { stroke: var(--text); stroke-width: 2.5; }
.section[role]:focus-visible .outline { stroke: var(--accent); stroke-width: 4; }
.section-label { fill: none; stroke-linecap: round; pointer-events: none; }
.section-label text { fill: var(--text); }
.track { stroke: var(--surface); }
.gauge { stroke: var(--text); stroke-linecap: butt; }
[data-level="seats"] .section-label, .distant .section-label .stock,
[data-level="dots"] .section-label :is(path, .stock) { display: none; }
[data-level="dots"] .section-label text {
  stroke: var(--surface); stroke-linejoin: round; paint-order: stroke; opacity: .85;
}
.dots path { stroke: var(--color); stroke-width: 19; stroke-linecap: round; pointer-events: none; }
.dots [data-look="taken"] { stroke: var(--taken); stroke-width: 8; }
.dots [data-look="selected"] { stroke: var(--text); }
.shape path { fill: var(--color, var(--line)); }
.shape text { fill: var(--ink, var(--text)); }
.stage { --color: color-mix(in srgb, var(--text) 82%, var(--surface)); --ink: var(--surface); }
.shape.text text { fill: var(--color, var(--muted)); }
.shape:not(.standing) { pointer-events: none; }
.standing { cursor: pointer; }
.standing path {
  fill-opacity: .18; stroke: var(--color, var(--taken)); stroke-width: 1.5; stroke-dasharray: 6 4;
}
.standing text { fill: var(--text); }
.standing:hover path { fill-opacity: .28; }
.standing[data-look="selected"] path {
  stroke: var(--text); stroke-width: 3; stroke-dasharray: none;
}
.standing[data-look="taken"] path { fill: var(--taken); stroke: var(--taken); }
.stock { font-weight: 400; }
`;

const SEATS = `
.seat { outline: none; }
.seat[role]:not([aria-disabled]) { cursor: pointer; }
.target { fill: transparent; }
.seat:focus-visible .target {
  stroke: var(--text); stroke-width: 2.5; vector-effect: non-scaling-stroke;
}
.body { fill: var(--fill); }
.seat text { fill: var(--mark); }
.mark, .back { fill: none; stroke: var(--mark); stroke-linecap: round; stroke-linejoin: round; }
.mark { stroke-width: 2; }
.back { stroke: var(--fill); stroke-width: 2; }
[data-look] { --fill: var(--taken); --mark: var(--muted); }
[data-look="free"] { --fill: var(--color); --mark: var(--ink); }
[data-look="free"] .mark { stroke-width: 1.4; }
[data-look="selected"] { --fill: var(--text); --mark: var(--surface); }
[data-look="own"] { --fill: var(--surface); --mark: var(--text); }
[data-look="own"] .body { stroke: var(--text); stroke-width: 2.5; }
[data-look="held"] { --fill: var(--surface); }
[data-look="held"] .body { stroke: var(--muted); stroke-width: 1.5; stroke-dasharray: 3 2.2; }
:is([data-look="taken"], [data-look="sold"]) > .square { opacity: .5; }
@media (hover: hover) {
  .seat[role][data-look="free"]:hover .body { stroke: var(--text); stroke-width: 2; }
}
.row-labels { font-size: 10px; }
.unlabelled .seat text { display: none; }
@media (forced-colors: active) { .viewport, .swatch, .tooltip { forced-color-adjust: none; } }
`;

/** @type {CSSStyleSheet | undefined} */
let sheet;

export function styleSheet() {
  if (!sheet) {
    sheet = new CSSStyleSheet();
    sheet.replaceSync(FRAME + CONTROLS + MAP + AREAS + SEATS);
  }
  return sheet;
}
