// A section about one named object, which an address such as /#service=shop opens. It loads only while it is open.

import { view } from "./address.js";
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
    view(kind, (name) => (name === undefined ? this.#close() : this.#open(name)));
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
    this.name = name;
    put(byID(`${this.#kind}-title`), `${this.#kind[0].toUpperCase()}${this.#kind.slice(1)} ${name}`);
    this.#show(undefined);
    this.reload();
  }

  #close() {
    this.name = undefined;
    this.#round++;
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
