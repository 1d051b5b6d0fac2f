// One search for all lists. It hides what does not match; sections listen for changes.

import { address, go, onAddress, visit } from "./address.js";
import { byID, el, fill, focusTitle } from "./dom.js";

const box = byID("search-text");
const listeners = [];
let wanted = "";

// A search adds one entry to the history, however many keys it takes.
box.addEventListener("input", () => {
  const others = { ...address(), route: undefined, upstream: undefined, section: undefined };
  go({ ...others, search: box.value || undefined }, { replace: address().search !== undefined });
});

// A link to a route or an upstream searches for it, which finds it even in a long list.
for (const kind of ["search", "route", "upstream"]) {
  onAddress(kind, (name) => {
    const { search, route, upstream } = address();
    const text = search ?? route ?? upstream ?? "";
    if (box.value !== text) box.value = text;
    wanted = text.trim().toLowerCase();
    document.body.classList.toggle("searching", wanted !== "");
    for (const changed of listeners) changed();
    if (name !== undefined && kind !== "search") focusTitle(byID(`${kind}s`));
  });
}

export const onSearch = (changed) => listeners.push(changed);

export const searchText = () => box.value.trim();

export const searching = () => wanted !== "";

// matches reports whether one of the texts contains what the user searches.
export const matches = (...texts) => wanted === "" || texts.some((text) => text !== undefined && String(text).toLowerCase().includes(wanted));

// isExactly reports whether the user searches for this whole name. Such an entry comes first in its list.
export const isExactly = (name) => wanted !== "" && name.toLowerCase() === wanted;

// find searches for a text and leads to a section.
export const find = (text, section) => visit({ search: text || undefined, section });

// markFound records whether the search finds anything in a section. If not, the section shrinks to its title.
export function markFound(section, found) {
  byID(section).dataset.found = found > 0;
  byID(section).classList.toggle("unmatched", wanted !== "" && found === 0);
}

const unfolded = new Map(); // section -> whether the user wants to see all its entries

// rowsOf returns how many of the found entries to show: all of a short list, and of a long one
// those with problems, or a few as examples. If it gets a section, the user can ask for all entries there.
export function rowsOf(found, problems, few, section) {
  const most = 4 * few;
  if (section && !unfolded.has(section)) unfolded.set(section, false);
  if (found <= 1.5 * few || unfolded.get(section)) return found;
  return Math.min(found, most, wanted === "" ? Math.max(few, problems) : most);
}

// showRest says below a list how many entries are hidden, and hides a section in which the
// search finds nothing.
export function showRest(section, shown, found, all, none) {
  const more = found - shown;
  const canFold = unfolded.has(section) && (more > 0 || (unfolded.get(section) && found > 0));
  const hidden = `and ${more.toLocaleString("en-US")} more${canFold ? " " : ": search to find them"}`;
  const text = more > 0 ? hidden : found > 0 ? "" : all > 0 ? "nothing here matches the search" : none;
  fill(byID(`${section}-rest`), `${canFold} ${text}`, () => [text, canFold && foldButton(section)].filter(Boolean));
  markFound(section, found);
}

function foldButton(section) {
  const button = el("button", { type: "button" }, unfolded.get(section) ? "Show fewer" : "Show all");
  button.addEventListener("click", () => {
    unfolded.set(section, !unfolded.get(section));
    for (const changed of listeners) changed();
    byID(`${section}-rest`).querySelector("button")?.focus({ preventScroll: unfolded.get(section) });
  });
  return button;
}
