// A section about one named object, which an address such as /#service=shop opens. It loads only while it is open.

import { view } from "./address.js";
import { byID, keyed, put, rowOf } from "./dom.js";
import { moment } from "./format.js";

const refreshEvery = 3000; // ms
const oldAfter = 2000; // ms that a load may take before the figures count as old

export class Panel {
  name; // undefined while the panel is closed

  #kind;
  #load;
  #show;
  #loadedAt; // undefined until the open panel has figures
  #round = 0; // counts the openings and closings, so that a late response is ignored

  // kind is the ID of the section. load gets a name and returns a promise of what show gets. show gets undefined when
  // the panel opens, and { error } if the object is gone or has never loaded. After other errors the figures stay.
  constructor(kind, { load, show }) {
    this.#kind = kind;
    this.#load = load;
    this.#show = show;
    view(kind, (name) => (name === undefined ? this.#close() : this.#open(name)));
    document.addEventListener("visibilitychange", () => {
      if (document.hidden) this.#markOld("");
      else this.reload();
    });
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
    this.#markCurrent(undefined);
    put(byID(`${this.#kind}-title`), `${this.#kind[0].toUpperCase()}${this.#kind.slice(1)} ${name}`);
    this.#show(undefined);
    this.reload();
  }

  #close() {
    this.name = undefined;
    this.#round++;
  }

  #take(loaded) {
    const error = loaded?.error;
    if (error && error.status !== 404 && this.#loadedAt) return this.#markOld(error.message);
    this.#markCurrent(loaded && !error ? Date.now() : undefined);
    this.#show(loaded);
  }

  #markCurrent(at) {
    this.#loadedAt = at;
    byID(`${this.#kind}-old`).hidden = true;
  }

  #markOld(why) {
    if (!this.#loadedAt) return;
    const notice = byID(`${this.#kind}-old`);
    put(notice, `These figures are from ${moment(this.#loadedAt)}. ${why}`.trim());
    notice.hidden = false;
  }

  async #poll(round, isFirst = true) {
    if (round !== this.#round) return;
    if (isFirst || !document.hidden) {
      const slow = setTimeout(() => round === this.#round && this.#markOld("The node is slow to respond."), oldAfter);
      const loaded = await this.#load(this.name).catch((error) => ({ error }));
      clearTimeout(slow);
      if (round !== this.#round) return;
      this.#take(loaded);
    }
    setTimeout(() => this.#poll(round, false), refreshEvery);
  }
}

// rowsIn returns the function that shows items in the body of a table. change gets the cells of a row and its item.
export const rowsIn = (id, classes, keyOf, change) => keyed(byID(id), keyOf, () => rowOf(classes), (row, item) => change(row.cells, item));
