// A site that sells one trip through the picker. See docs/PICKER.md.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";

const { SEATGRID_URL: edge, SEATGRID_API_KEY: key, TRIP: trip = "concert-1", PORT } = process.env;
const HOST = "127.0.0.1";
const page = readFileSync(new URL("index.html", import.meta.url), "utf8");
const escapeHtml = (text) => text.replace(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`);

async function api(method, path, input) {
  const headers = { Authorization: `Bearer ${key}`, "Content-Type": "application/json" };
  const request = { method, headers, body: JSON.stringify(input) };
  const { data, error } = await (await fetch(`${edge}/api/v1${path}`, request)).json();
  return error ? Promise.reject(new Error(error.message)) : data;
}

async function handle({ method, url }) {
  if (url === "/") {
    const trips = [{ trip_id: trip, prices: [{ amount: 2500 }] }];
    const grant = { trips, currency: "EUR", max_places: 4, buyer_id: crypto.randomUUID() };
    const values = { edge, trip, ...(await api("POST", "/picker-tokens", grant)) };
    return page.replace(/{(\w+)}/g, (_, name) => escapeHtml(values[name]));
  }
  const id = url.match(/^\/checkout\/([\w-]+)$/)?.[1];
  if (method !== "POST" || !id) throw new Error("Not found");
  // Ending the token makes its list of holds final. A real site takes the payment next.
  const { holds } = await api("DELETE", `/picker-tokens/${id}`);
  for (const { hold_id } of holds)
    await api("POST", `/trips/${encodeURIComponent(trip)}/holds/${hold_id}/confirm`, {});
  const places = holds.flatMap((it) => (it.zone ? `${it.quantity} × ${it.zone}` : it.seats));
  return places.length ? escapeHtml(`Booked: ${places.join(", ")}`) : "The reservation has ended.";
}

const server = createServer((request, response) => {
  const headers = { "Content-Type": "text/html; charset=utf-8", "Cache-Control": "no-store" };
  handle(request)
    .then((body) => response.writeHead(200, headers).end(body))
    .catch((error) => response.writeHead(400, headers).end(escapeHtml(error.message)));
}).listen(PORT ?? 3000, HOST, () => console.log(`http://${HOST}:${server.address().port}`));
