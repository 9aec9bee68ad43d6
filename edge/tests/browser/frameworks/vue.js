// A Vue application that passes new objects and functions on every render.

import "seatgrid-picker";
import { createApp, h, ref } from "vue";

const root = document.querySelector("main");
const [picker, seats, controlled, total] = [ref(), ref([]), ref(true), ref(0)];

const render = () => [
  h("seatgrid-picker", {
    ...root.dataset,
    ref: picker,
    vehicle: false,
    fetch: (url, init) => fetch(url, init),
    ...(controlled.value && { selected: seats.value, texts: { selection: "Basket" } }),
    onSeatgridSelect: ({ detail }) => (seats.value = detail.seats),
    onSeatgridCart: ({ detail }) => (total.value = detail.cart?.total ?? 0),
  }),
  h("output", `Chosen: ${seats.value}. Total: ${total.value}.`),
  h("button", { onClick: () => picker.value.hold() }, "Hold"),
  h("button", { onClick: () => (controlled.value = false) }, "Reset"),
];

createApp({ render }).mount(root);
