import { Client } from "seatgrid";

const client = await Client.connect(process.env.SEATGRID_ENDPOINTS ?? "127.0.0.1:7001");
const request = { tripId: "coach-101", quantity: 2, adjacent: true, buyerId: "ada" };
const held = await client.holdBest(request);
console.log(`held ${held.seats.join(", ")} until ${new Date(held.expiresAtMs).toISOString()}`);
await client.confirm(held);
console.log(`booked ${held.holdId}`);
await client.close();
