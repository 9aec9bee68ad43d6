// A React application that passes new objects and functions on every render.

import { StrictMode, useRef, useState } from "react";
import { createRoot } from "react-dom/client";
import "seatgrid-picker";
import type { SeatgridPicker } from "seatgrid-picker";

function App({ api, trip, token }: DOMStringMap) {
  const picker = useRef<SeatgridPicker>(null);
  const [seats, setSeats] = useState<string[]>([]);
  const [controlled, setControlled] = useState(true);
  const [total, setTotal] = useState(0);
  return (
    <>
      <seatgrid-picker
        ref={picker}
        className="seats"
        api={api}
        trip={trip}
        token={token}
        max={4}
        vehicle={false}
        fetch={(url, init) => fetch(url, init)}
        {...(controlled && { selected: [...seats], texts: { selection: "Basket" } })}
        onseatgrid-select={({ detail }) => setSeats(detail.seats)}
        onseatgrid-cart={({ detail }) => setTotal(detail.cart?.total ?? 0)}
      />
      <output>{`Chosen: ${seats}. Total: ${total}.`}</output>
      <button onClick={() => picker.current?.hold()}>Hold</button>
      <button onClick={() => setControlled(false)}>Reset</button>
    </>
  );
}

// @ts-expect-error A wrong type is noticed.
export const wrong = <seatgrid-picker selected="1A" />;

const root = document.querySelector("main")!;
createRoot(root).render(
  <StrictMode>
    <App {...root.dataset} />
  </StrictMode>,
);
