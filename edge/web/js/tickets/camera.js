// Reads QR codes from the camera, in browsers that have the Barcode Detection API.

import { sleep } from "../api/clock.js";
import { h, setText } from "../ui/dom.js";
import { alertBox } from "../ui/errors.js";
import { button } from "../ui/form.js";

const FRAME_INTERVAL_MS = 200;
/** A code that stays in view is one scan. It counts again after this long out of view. */
const RESCAN_MS = 3000;

/**
 * @param {(code: string) => Promise<void>} onCode
 * @param {() => void} onStart Runs when the picture appears.
 * @param {AbortSignal} signal Switches the camera off.
 */
export function cameraScanner(onCode, onStart, signal) {
  if (!("BarcodeDetector" in window) || !navigator.mediaDevices) return null;
  const video = h("video", { class: "camera", playsinline: true, hidden: true });
  const alert = alertBox();
  /** @type {AbortController | undefined} */
  let running;
  const toggle = button("Scan with the camera", async () => {
    if (running) return running.abort();
    running = new AbortController();
    setText(toggle, "Stop the camera");
    setText(alert, "");
    video.hidden = false;
    onStart();
    await scan(video, onCode, running.signal).catch(() =>
      setText(alert, "The camera is not available. Check the browser's permission for this site."),
    );
    running = undefined;
    video.hidden = true;
    setText(toggle, "Scan with the camera");
  });
  signal.addEventListener("abort", () => running?.abort());
  return h("div", "stack", toggle, alert, video);
}

/**
 * @param {HTMLVideoElement} video
 * @param {(code: string) => Promise<void>} onCode
 * @param {AbortSignal} signal
 */
async function scan(video, onCode, signal) {
  const detector = new (Reflect.get(window, "BarcodeDetector"))({ formats: ["qr_code"] });
  const stream = await navigator.mediaDevices.getUserMedia({
    video: { facingMode: "environment" },
  });
  try {
    video.srcObject = stream;
    await video.play();
    let last = { code: "", seenAt: 0 };
    for (; !signal.aborted; await sleep(FRAME_INTERVAL_MS)) {
      const code = (await detector.detect(video))[0]?.rawValue;
      if (!code) continue;
      if (code !== last.code || Date.now() - last.seenAt > RESCAN_MS) await onCode(code);
      last = { code, seenAt: Date.now() };
    }
  } finally {
    for (const track of stream.getTracks()) track.stop();
  }
}
