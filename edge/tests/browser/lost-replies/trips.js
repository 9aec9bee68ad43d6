// The forms on the page of a trip or show.

const WITH_WHEELCHAIR = {
  name: "Van",
  zones: [{ name: "Standard" }],
  rows: [["1A", { name: "1B", attributes: ["accessible"] }]],
};

/** Arranges a new trip. `prepare` gets the seller, the path of its seat map, and the trip. */
function onTrip(steps, prepare = () => {}, options = {}) {
  return async (seller) => {
    const trip = await seller.trip(options);
    await prepare(seller, `/operator/seat-maps/${trip.id}`, trip);
    return { page: `/console/trips/${trip.id}`, steps };
  };
}

const chooseSeat = (user) => user.seat("1A").click();

export const TRIP_ROWS = [
  {
    route: "PUT /catalog/trips/{id}",
    arrange: onTrip([{ "Fare (EUR)": "25" }]),
    submit: "Save prices",
  },
  {
    route: "PUT /catalog/trips/{id}/crew",
    arrange: onTrip([{ "Test Buyer": "driver" }]),
    submit: "Save crew",
  },
  {
    route: "PUT /shows/{id}/waiting-room",
    arrange: onTrip([{ "admitted per minute": "50" }]),
    submit: "Save waiting room",
  },
  {
    route: "POST /catalog/trips/{id}/delay",
    arrange: onTrip(["Report delay", { Minutes: "20" }]),
    submit: "Notify passengers",
    money: true,
  },
  {
    route: "POST /catalog/trips/{id}/delay",
    async arrange(seller) {
      const { id } = await seller.trip();
      return {
        page: `/console/trips/${id}`,
        steps: ["Report delay", { Minutes: "20" }],
        effects: async () => (await seller.api(`/catalog/trips/${id}`)).stops,
      };
    },
    submit: "Notify passengers",
    // The second preview starts from the delayed times, so the request has another plan.
    reload: true,
    refusal: "Your earlier attempt reached the shop",
  },
  {
    route: "POST /catalog/trips/{id}/progress",
    arrange: onTrip(["Correct position", { "The vehicle": "1" }]),
    submit: "Save position",
  },
  {
    route: "POST /catalog/trips/{id}/end",
    arrange: onTrip(["End early"]),
    submit: "End and notify",
  },
  {
    route: "POST /catalog/trips/{id}/vehicle",
    async arrange(seller) {
      const [trip, bus] = [await seller.trip(), await seller.bus()];
      return { page: `/console/trips/${trip.id}`, steps: ["Swap vehicle", { Vehicle: bus.id }] };
    },
    submit: "Swap and notify",
    money: true,
  },
  {
    route: "POST /catalog/trips/{id}/hall",
    async arrange(seller) {
      const [show, hall] = [await seller.show(), await seller.hall()];
      return { page: `/console/trips/${show.id}`, steps: ["Change hall", { Hall: hall.id }] };
    },
    submit: "Apply and notify",
  },
  {
    route: "POST /catalog/trips/{id}/follow",
    async arrange(seller) {
      const [trip] = await seller.api(`/catalog/trips?schedule_id=${(await seller.schedule()).id}`);
      await seller.api(`/catalog/trips/${trip.id}/delay`, { minutes: 5 });
      return { page: `/console/trips/${trip.id}`, steps: ["Follow schedule"] };
    },
    submit: "Apply and notify",
  },
  {
    route: "POST /catalog/trips/{id}/cancel",
    arrange: onTrip(["Cancel trip"]),
    submit: "Yes, cancel trip",
    money: true,
  },
  {
    route: "POST /catalog/trips/{id}/reseat",
    arrange: onTrip(["Block a sold seat", { Seat: "1A" }], (seller, _, trip) =>
      seller.paidBooking(trip),
    ),
    submit: "Block and notify",
  },
  {
    route: "POST /catalog/trips/{id}/rebook",
    arrange: onTrip(["Rebook passengers"], async (seller, _, trip) => {
      await seller.paidBooking(trip);
      await seller.trip({ hours: 3, route_id: trip.route_id });
      await seller.api(`/catalog/trips/${trip.id}/cancel`, { keep_bookings: true });
    }),
    submit: "Rebook and notify",
  },
  {
    route: "POST /operator/seat-maps/{id}/blocks",
    arrange: onTrip([chooseSeat, "Block places"]),
    submit: "Take off sale",
  },
  {
    route: "DELETE /operator/seat-maps/{id}/blocks/{block}",
    arrange: onTrip([], (seller, map) => seller.api(`${map}/blocks`, { seats: ["1A"] })),
    submit: "Unblock",
  },
  {
    route: "PUT /operator/seat-maps/{id}/channels/{channel}",
    arrange: onTrip([chooseSeat, "Keep for a channel", { "Channel name": "Kiosk" }]),
    submit: "Save channel",
  },
  {
    route: "DELETE /operator/seat-maps/{id}/channels/{channel}",
    arrange: onTrip([], (seller, map) => seller.put(`${map}/channels/Kiosk`, { seats: ["1A"] })),
    submit: "Remove",
  },
  {
    route: "PUT /operator/seat-maps/{id}/classes/{class}",
    arrange: onTrip([
      "Add a fare class",
      { "Class name": "Saver", "Class price": "9", "Places at this price": "2" },
    ]),
    submit: "Save class",
  },
  {
    route: "DELETE /operator/seat-maps/{id}/classes/{class}",
    arrange: onTrip(["Remove class"], (seller, map) =>
      seller.put(`${map}/classes/Saver`, { amount: 900, limit: 2 }),
    ),
    submit: "Yes, remove class",
  },
  { route: "PUT /operator/seat-maps/{id}/sale", arrange: onTrip([]), submit: "Pause sale" },
  {
    route: "PUT /operator/seat-maps/{id}/selection-rules",
    arrange: onTrip([]),
    submit: "Prevent single empty seats",
  },
  {
    route: "PUT /operator/seat-maps/{id}/wheelchair-places",
    arrange: onTrip([], undefined, { layout: WITH_WHEELCHAIR }),
    submit: /wheelchair places$/,
  },
];
