// The catalog's list of seasons.

import { request } from "../api/http.js";
import { h } from "../ui/dom.js";
import { linkButton } from "../ui/form.js";
import { wholeList } from "../ui/paged-list.js";

/** The catalog is still shown if this list fails. */
export async function seasonLinks() {
  const seasons = await wholeList((paging) => request("GET", `/season-tickets?${paging}`)).catch(
    () => [],
  );
  const links = seasons.map(({ id, title }) => linkButton(title, `#/seasons/${id}`, "secondary"));
  return (
    links.length > 0 &&
    h("section", "stack", h("h2", {}, "Season tickets"), h("div", "season-links", ...links))
  );
}
