// The time left until a deadline, by the server's clock.

import { now } from "../api/clock.js";
import { h, setText } from "./dom.js";
import { iconNote } from "./icons.js";

const TICK_MS = 250;

/** @param {string} label @param {string} deadline @param {AbortSignal} signal */
export function countdown(label, deadline, signal) {
  const timer = h("strong", { role: "timer" });
  const warning = h("span", { class: "visually-hidden", role: "status" });
  const element = h(
    "div",
    "notice info spread countdown",
    iconNote("clock", label),
    timer,
    warning,
  );
  const tick = () => {
    const seconds = Math.max(0, Math.floor((Date.parse(deadline) - now()) / 1000));
    setText(timer, `${Math.floor(seconds / 60)}:${`${seconds % 60}`.padStart(2, "0")}`);
    setText(warning, seconds < 60 ? "Less than a minute left." : "");
    element.classList.toggle("warning", seconds < 60);
    if (!signal.aborted) setTimeout(tick, TICK_MS);
  };
  tick();
  return element;
}
