// Rows that open to show more.

import { onAddress } from "./address.js";
import { el, put } from "./dom.js";

export class Expander {
  #chosen = new Map(); // key -> whether the user wants the row to be open
  #draw;

  // draw is called when the user opens or closes a row.
  constructor(draw) {
    this.#draw = draw;
  }

  // items returns an item for each row, followed by those of moreOf(row) if the row is open.
  // isOpen says so for rows that the user has neither opened nor closed.
  items(rows, keyOf, moreOf, isOpen = () => false) {
    return rows.flatMap((row) => {
      const key = keyOf(row);
      const open = this.#chosen.get(key) ?? isOpen(row);
      return [{ key, row, open }, ...(open ? moreOf(row) : [])];
    });
  }

  // followAddress keeps the row open that the address names.
  followAddress(kind, keyOf = (name) => name) {
    onAddress(kind, (name, previous) => {
      if (previous !== undefined) this.#chosen.delete(keyOf(previous));
      if (name !== undefined) this.#chosen.set(keyOf(name), true);
      this.#draw();
    });
  }

  // head fills the first cell of an item's row: a button with the name, followed by what more() returns.
  head(cell, item, name, more = () => []) {
    if (!cell.firstChild) {
      const button = el("button", { type: "button", class: "expand" });
      button.addEventListener("click", () => {
        this.#chosen.set(button.item.key, !button.item.open);
        this.#draw();
      });
      cell.append(button, ...more());
    }
    const button = cell.firstChild;
    button.item = item;
    put(button, name);
    button.setAttribute("aria-expanded", item.open);
  }
}

// detailsRow creates a row that describes the one above it.
export const detailsRow = (columns, ...children) => el("tr", { class: "details" }, el("td", { colspan: columns }, ...children));
