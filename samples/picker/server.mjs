// A site that sells one trip through the picker. See docs/PICKER.md.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const { SEATGRID_URL: edge, SEATGRID_API_KEY: key, TRIP: trip = "concert-1" } = process.env;
const page = await readFile(new URL("index.html", import.meta.url), "utf8");

async function api(method, path, body) {
  const headers = { Authorization: `Bearer ${key}`, "Content-Type": "application/json" };
  const reply = await fetch(`${edge}/api/v1${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  const { data, error } = await reply.json();
  if (error) throw new Error(error.message);
  return data;
}

async function handle(request) {
  if (request.url === "/") return page.replace("EDGE_URL", edge);
  if (request.url === "/token" && request.method === "POST") {
    const trips = [{ trip_id: trip, prices: [{ amount: 2500 }] }];
    const grant = { trips, currency: "EUR", max_places: 4, buyer_id: crypto.randomUUID() };
    return JSON.stringify({ trip, ...(await api("POST", "/picker-tokens", grant)) });
  }
  if (request.url !== "/checkout" || request.method !== "POST") throw new Error("Not found");
  // Ending the token makes its list of holds final. A real site takes the payment next.
  const { holds } = await api(
    "DELETE",
    `/picker-tokens/${encodeURIComponent(await text(request))}`,
  );
  if (holds.length === 0) throw new Error("The reservation has ended.");
  for (const { hold_id } of holds)
    await api("POST", `/trips/${encodeURIComponent(trip)}/holds/${hold_id}/confirm`, {});
  return `Booked: ${holds.map((it) => it.seats.join(", ") || `${it.quantity} × ${it.zone}`).join(", ")}`;
}

const server = createServer((request, response) => {
  response.setHeader(
    "Content-Type",
    `text/${request.url === "/" ? "html" : "plain"}; charset=utf-8`,
  );
  handle(request).then(
    (body) => response.end(body),
    (error) => response.writeHead(400).end(error.message),
  );
}).listen(process.env.PORT ?? 3000, "127.0.0.1", () =>
  console.log(`http://127.0.0.1:${server.address().port}`),
);
