// Mistakes that tsc must report. This file is only type-checked.

import { request } from "../web/js/api/http.js";
import { readAll, write } from "../web/js/fleet/api.js";

declare const id: string;

const show = (await request("GET", `/shows/${id}`)).data;
show.title satisfies string;
// @ts-expect-error Unknown response field.
show.name;
// @ts-expect-error Nullable response field.
show.starts_at satisfies string;

(await request("GET", `/bookings/pending?page=${id}`)).meta.total satisfies number;
// @ts-expect-error Only a list has paging.
(await request("GET", `/bookings/${id}`)).meta.total;
// @ts-expect-error A field of another list's rows.
(await readAll("/operator/routes"))[0].plate;

// @ts-expect-error Unknown route.
request("GET", `/shows/${id}/nothing`);
// @ts-expect-error Unknown method.
request("DELETE", "/shop");
// @ts-expect-error The path has no literal type.
request("GET", id);
// @ts-expect-error Missing request field.
request("POST", "/auth/login", { body: { email: id } });
// @ts-expect-error Request field of the wrong type.
write("POST", `/catalog/trips/${id}/delay`, { minutes: "5" });
