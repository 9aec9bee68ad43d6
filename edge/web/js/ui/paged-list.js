// Lists that the server returns in pages. The page's number is in the URL.

import { linkWith } from "../router.js";
import { h } from "./dom.js";
import { linkButton } from "./form.js";

/** @import { Paging } from "../api/types.js" */
/** @typedef {{parameter: string, label: string}} Pager Its name in the URL and on the page. */

const MAX_PER_PAGE = 100;

/**
 * Reads the page that the URL names. Show `pager` below the rows.
 * @template Row
 * @param {URLSearchParams} query
 * @param {(page: string) => Promise<{data: Row[], meta: Paging}>} read
 * @param {Pager} [pages] For a second list on the same page.
 */
export async function pagedList(query, read, pages = { parameter: "page", label: "Pages" }) {
  const wanted = Number(query.get(pages.parameter));
  let { data, meta } = await read(Number.isInteger(wanted) && wanted > 0 ? `${wanted}` : "1");
  // The list has shrunk, for example because its last row was dealt with.
  if (meta.page > lastPage(meta)) ({ data, meta } = await read(`${lastPage(meta)}`));
  return { rows: data, meta, pager: pager(meta, pages) };
}

/**
 * Reads every page, for a choice or a short list.
 * @template Row
 * @param {(paging: string) => Promise<{data: Row[], meta: Paging}>} read Gets a query string.
 */
export async function wholeList(read) {
  const rows = [];
  for (let page = 1; ; page++) {
    const { data, meta } = await read(`per_page=${MAX_PER_PAGE}&page=${page}`);
    rows.push(...data);
    if (page >= lastPage(meta)) return rows;
  }
}

/** @param {Paging} paging */
function lastPage({ total, per_page }) {
  return Math.max(1, Math.ceil(total / per_page));
}

/** @param {Paging} paging @param {Pager} pages */
function pager(paging, pages) {
  const [{ page, total_capped }, last] = [paging, lastPage(paging)];
  if (last === 1) return null;
  /** @param {string} label @param {number} target */
  const link = (label, target) => {
    if (target < 1 || target > last) return h("span");
    return linkButton(label, linkWith({ [pages.parameter]: `${target}` }), "secondary");
  };
  return h(
    "nav",
    { class: "pager", "aria-label": pages.label },
    link("Previous", page - 1),
    h("span", "muted", `Page ${page} of ${last}${total_capped ? "+" : ""}`),
    link("Next", page + 1),
  );
}
