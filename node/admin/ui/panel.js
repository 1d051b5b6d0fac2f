// A section about one named object, which an address such as /#service=shop opens. It loads only while it is open.

import { byID, keyed, put, rowOf } from "./dom.js";

const refreshEvery = 5000; // ms

export class Panel {
  name; // undefined while the panel is closed

  #kind;
  #load;
  #show;
  #round = 0; // counts the openings and closings, so that a late response is ignored

  // kind is the ID of the section. load gets a name and returns a promise of what show gets. show gets undefined when
  // the panel opens.
  constructor(kind, { load, show }) {
    this.#kind = kind;
    this.#load = load;
    this.#show = show;
    byID(`${kind}-close`).addEventListener("click", () => {
      this.#close();
      history.replaceState(null, "", location.pathname);
      byID("search-text").focus();
    });
    window.addEventListener("hashchange", () => this.followAddress());
    // A click on the link of the current address causes no hashchange.
    document.addEventListener("click", ({ target }) => {
      if (target.hash && target.hash === location.hash) this.followAddress();
    });
  }

  // followAddress opens the object that the address of the page names. The panel stays open beside a list of requests,
  // and closes at any other address.
  followAddress() {
    const [[kind, name] = []] = new URLSearchParams(location.hash.slice(1));
    if (kind === this.#kind && name) this.#open(name);
    else if (kind !== "request" && kind !== "requests") this.#close();
  }

  // reload loads the object again at once.
  reload() {
    if (this.name !== undefined) this.#poll(++this.#round);
  }

  // say sets the line below the title.
  say(text, tone = "") {
    put(byID(`${this.#kind}-state`), text, `state-line ${tone}`);
  }

  #open(name) {
    const [section, title] = [byID(this.#kind), byID(`${this.#kind}-title`)];
    this.name = name;
    put(title, `${this.#kind[0].toUpperCase()}${this.#kind.slice(1)} ${name}`);
    this.#show(undefined);
    section.hidden = false;
    title.focus({ preventScroll: true });
    requestAnimationFrame(() => section.scrollIntoView({ block: "start" })); // after another panel has closed
    this.reload();
  }

  #close() {
    this.name = undefined;
    this.#round++;
    byID(this.#kind).hidden = true;
  }

  async #poll(round, isFirst = true) {
    if (round !== this.#round) return;
    if (isFirst || !document.hidden) {
      const loaded = await this.#load(this.name).catch((error) => ({ error }));
      if (round !== this.#round) return;
      this.#show(loaded);
    }
    setTimeout(() => this.#poll(round, false), refreshEvery);
  }
}

// rowsIn returns the function that shows items in the body of a table. change gets the cells of a row and its item.
export const rowsIn = (id, classes, keyOf, change) => keyed(byID(id), keyOf, () => rowOf(classes), (row, item) => change(row.cells, item));
