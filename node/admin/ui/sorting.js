// The order of the routes and the upstreams: the worst first, or by a column that the user picks.

import { byName } from "./format.js";

const reorderEvery = 10_000; // ms; rows that move all the time cannot be read

const suspects = { route: new Set(), upstream: new Set() }; // the objects that the doctor's problems name
const orders = [];

// showFindings puts the routes and upstreams that have a problem first.
export function showFindings(findings) {
  const queries = findings.map((f) => new URLSearchParams(f.requests ?? ""));
  const before = JSON.stringify([...suspects.route, ...suspects.upstream]);
  for (const kind of Object.keys(suspects)) suspects[kind] = new Set(queries.map((q) => q.get(kind)).filter(Boolean).sort());
  if (before === JSON.stringify([...suspects.route, ...suspects.upstream])) return;
  for (const order of orders) order.refresh();
}

export const isSuspect = (kind, name) => suspects[kind].has(name);

// notable returns a share of the requests, or 0 if it is below the least share that stands out.
export const notable = (part, whole, least) => (part >= least * whole && whole > 0 ? part / whole : 0);

export class Order {
  column = "worst";
  #draw;
  #ranks = new Map();
  #ranked = 0;

  // The buttons with data-sort in the section choose the column. draw is called when the order changes.
  constructor(section, draw) {
    this.#draw = draw;
    orders.push(this);
    const buttons = [...document.querySelectorAll(`#${section} button[data-sort]`)];
    const mark = () => {
      for (const button of buttons) {
        const isChosen = button.dataset.sort === this.column;
        const head = button.closest("th");
        if (!head) button.setAttribute("aria-pressed", isChosen);
        else if (isChosen) head.setAttribute("aria-sort", this.column === "name" ? "ascending" : "descending");
        else head.removeAttribute("aria-sort");
      }
    };
    for (const button of buttons) {
      button.addEventListener("click", () => {
        this.column = button.dataset.sort;
        mark();
        this.refresh();
      });
    }
    mark();
  }

  // refresh sorts the rows again at once.
  refresh() {
    this.#ranked = 0;
    this.#draw();
  }

  // ranks returns the position of each name. keysOf returns the numbers that decide it, the most important first.
  ranks(names, keysOf) {
    if (Date.now() - this.#ranked <= reorderEvery && names.length === this.#ranks.size && names.every((name) => this.#ranks.has(name))) return this.#ranks;
    this.#ranked = Date.now();
    const keys = new Map(names.map((name) => [name, this.column === "name" ? [] : keysOf(name, this.column)]));
    const compare = (a, b) => keys.get(a).reduce((result, key, i) => result || keys.get(b)[i] - key, 0);
    this.#ranks = new Map(names.toSorted((a, b) => compare(a, b) || byName(a, b)).map((name, i) => [name, i]));
    return this.#ranks;
  }
}
