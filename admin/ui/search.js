// One search for all lists. It hides what does not match; sections listen for changes.

import { byID, put } from "./dom.js";

const box = byID("search-text");
const listeners = [];
let wanted = "";

box.addEventListener("input", () => {
  wanted = box.value.trim().toLowerCase();
  document.body.classList.toggle("searching", wanted !== "");
  for (const changed of listeners) changed();
});

// A link to a section that the search hides ends the search.
document.querySelector("nav").addEventListener("click", ({ target }) => {
  if (target.hash && !byID(target.hash.slice(1)).checkVisibility()) search("");
});

export const onSearch = (changed) => listeners.push(changed);

export const searching = () => wanted !== "";

// matches reports whether one of the texts contains what the user searches.
export const matches = (...texts) => wanted === "" || texts.some((text) => text !== undefined && String(text).toLowerCase().includes(wanted));

// isExactly reports whether the user searches for this whole name. Such an entry comes first in its list.
export const isExactly = (name) => wanted !== "" && name.toLowerCase() === wanted;

// search searches for a text as if the user had entered it.
export function search(text) {
  box.value = text;
  box.dispatchEvent(new Event("input"));
}

// find searches for a text and leads to a section.
export function find(text, section) {
  search(text);
  const title = byID(`${section}-title`);
  title.tabIndex = -1;
  title.focus({ preventScroll: true });
  byID(section).scrollIntoView({ block: "start" });
}

// rowsOf returns how many of the found entries to show: all of a short list, and of a long one
// those with problems, or a few as examples.
export function rowsOf(found, problems, few) {
  const most = 4 * few;
  if (found <= 1.5 * few) return found;
  return Math.min(found, most, wanted === "" ? Math.max(few, problems) : most);
}

// showRest says below a list how many entries are hidden, and hides a section in which the
// search finds nothing.
export function showRest(section, shown, found, all, none) {
  const more = found - shown;
  const text = more > 0 ? `and ${more.toLocaleString("en-US")} more: search to find them` : found > 0 ? "" : all > 0 ? "nothing here matches the search" : none;
  put(byID(`${section}-rest`), text);
  byID(section).classList.toggle("unmatched", wanted !== "" && found === 0);
}
