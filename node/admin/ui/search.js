// One search for all lists. It hides what does not match; sections listen for changes.

import { byID, el, fill } from "./dom.js";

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
  if (target.hash && !byID(target.hash.slice(1))?.checkVisibility()) search("");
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
  byID(section).classList.toggle("unmatched", wanted !== "" && found === 0);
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
