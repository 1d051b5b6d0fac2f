// Rows that open to show more.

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

  // open opens a row as if the user had done so.
  open(key) {
    this.#chosen.set(key, true);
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
