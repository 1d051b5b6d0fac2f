// The address is the state of the page. What is open follows from it alone, and only this module changes it.
//
// An address such as #service=shop&request=ID has a value for each open view. A word without a value, as in #nodes,
// names the section that is in view.

import { byID, focusTitle } from "./dom.js";

const kinds = ["service", "tenant", "route", "upstream", "search", "requests", "request"]; // the last has the focus
const listeners = [];
let state = {};
let clicked; // the link or button that is changing the address

export const address = () => state;

function parse(hash) {
  const parsed = {};
  for (const [key, value] of new URLSearchParams(hash.slice(1))) {
    if (!kinds.includes(key)) parsed.section = byID(key)?.matches("main > section") ? key : undefined;
    else if (value || key === "requests") parsed[key] = value;
  }
  return parsed;
}

export function hashOf(of) {
  const values = kinds.filter((kind) => of[kind] !== undefined).map((kind) => `${kind}=${encodeURIComponent(of[kind])}`);
  const text = [...values, of.section].filter(Boolean).join("&");
  return text && `#${text}`;
}

// onAddress calls changed(value, previous) when the value of a kind changes, or when the user opens it again.
export const onAddress = (kind, changed) => listeners.push({ kind, changed });

// go adds an entry to the history, or replaces the current entry.
export function go(next, { replace = false, again } = {}) {
  const isSame = hashOf(next) === hashOf(state);
  history[replace || isSame ? "replaceState" : "pushState"](null, "", location.pathname + location.search + hashOf(next));
  followAddress(again);
}

// visit opens a link. A trace opens above all other views, and a list of requests above all but a trace. Any other
// link leaves the current views. source gets the focus back when the view closes.
export function visit(link, source = document.activeElement) {
  let kept = {};
  if ("request" in link) kept = state;
  else if ("requests" in link) kept = { ...state, request: undefined };
  clicked = source;
  go({ ...kept, ...link }, { again: Object.keys(link) });
  clicked = undefined;
}

// followAddress brings the page in line with its address. again lists the kinds to show even if they are unchanged.
export function followAddress(again = []) {
  const before = state;
  state = parse(location.hash);
  // The browser would return to an offset, but the page has other heights after a reload.
  history.scrollRestoration = location.hash ? "manual" : "auto";
  const due = [...kinds, "section"].filter((kind) => state[kind] !== before[kind] || again.includes(kind));
  const closed = due.filter((kind) => state[kind] === undefined).reverse();
  for (const kind of new Set([...closed, ...due])) {
    for (const listener of listeners) if (listener.kind === kind) listener.changed(state[kind], before[kind]);
  }
}

const fillTime = 10_000; // ms, within which all sections get their first data

// keepInView holds what the address names at the top of the window while the sections above it fill, until the user
// does something.
export function keepInView() {
  const opened = state;
  const kind = ["request", "requests", "route", "upstream", "tenant", "service"].find((one) => state[one] !== undefined);
  const target = byID(state.section ?? { route: "routes", upstream: "upstreams" }[kind] ?? kind ?? "");
  if (!target) return;
  const observer = new ResizeObserver(() => state === opened && target.scrollIntoView({ block: "start" }));
  observer.observe(byID("main"));
  const stop = () => observer.disconnect();
  setTimeout(stop, fillTime);
  for (const event of ["wheel", "keydown", "pointerdown"]) addEventListener(event, stop, { once: true, passive: true });
}

// view shows the section with the ID kind while the address has a value for it. It calls changed(value) before that,
// with undefined if the section closes.
export function view(kind, changed) {
  const section = byID(kind);
  let origin = []; // the element that has opened the view, and its section
  byID(`${kind}-close`).addEventListener("click", () => go({ ...state, [kind]: undefined, section: undefined }));
  onAddress(kind, (value) => {
    const hadFocus = section.contains(document.activeElement);
    if (clicked && !section.contains(clicked)) origin = [clicked, clicked.closest("section")];
    changed(value);
    section.hidden = value === undefined;
    if (section.hidden) returnFocus(...origin);
    else if (hadFocus && document.activeElement.form) section.scrollIntoView({ block: "nearest" });
    else focusTitle(section);
  });
}

function returnFocus(opener, around) {
  if (opener?.checkVisibility() && opener !== document.body) opener.focus();
  else if (around?.checkVisibility()) focusTitle(around);
  else byID("main").focus({ preventScroll: true });
}

onAddress("section", (id) => id && focusTitle(byID(id)));

window.addEventListener("popstate", () => followAddress());

document.addEventListener("click", (event) => {
  const link = event.target.closest("a[href^='#']");
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  if (link.matches(".skip")) return byID("main").focus();
  const target = parse(link.hash);
  const staysInSearch = target.section && byID(target.section).checkVisibility();
  visit(staysInSearch ? { search: state.search, ...target } : target, link);
});
