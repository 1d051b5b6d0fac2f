// A plain table with a count, which the search filters.

import { byID, fill, keyed, pill, put, rowOf } from "./dom.js";
import { several } from "./format.js";
import { isExactly, matches, onSearch, rowsOf, showRest } from "./search.js";

// list returns the function that shows the rows of the section for this noun. A row has a key and cells, and
// isProblem if it must stay visible in a long list. A cell is a text, or a state as [word, class].
// If a row has a function link, the last column has the element that it returns. The function title does the same
// for the first column.
export function list(noun, classes) {
  const section = `${noun}s`;
  const update = keyed(byID(`${section}-body`), (row) => row.key, () => rowOf(classes), change);
  let rows = [];
  const draw = () => {
    const found = rows.filter((row) => matches(row.key, ...row.cells.map((cell) => (Array.isArray(cell) ? cell[0] : cell))));
    found.sort((a, b) => isExactly(String(b.key)) - isExactly(String(a.key)));
    const shown = rowsOf(found.length, found.filter((row) => row.isProblem).length, 8, section);
    update(found.slice(0, shown));
    put(byID(`${section}-count`), several(rows.length, noun));
    showRest(section, shown, found.length, rows.length, `no ${section}`);
  };
  onSearch(draw);
  return (now) => {
    rows = now.toSorted((a, b) => Boolean(b.isProblem) - Boolean(a.isProblem));
    draw();
  };
}

function change(tr, row) {
  if (row.title) fill(tr.firstChild, row.key, () => [row.title()]); // it has the text of the first cell, so put keeps it
  row.cells.forEach((cell, i) => (Array.isArray(cell) ? pill(tr.cells[i], ...cell) : put(tr.cells[i], cell)));
  if (row.link) fill(tr.lastChild, row.key, () => [row.link()]);
}
