// Helpers to build and update the document. Data are only inserted as text nodes, never
// as HTML, and only here, where characters that would hide or reorder other text are replaced.

import { printable } from "./text.js";

export const byID = (id) => document.getElementById(id);

// el creates an element with attributes and children (elements or strings).
export function el(tag, attributes = {}, ...children) {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== undefined && value !== false) made.setAttribute(name, value === true ? "" : printable(value));
  }
  made.append(...nodes(children));
  return made;
}

// nodes makes the strings among children printable.
const nodes = (children) => children.map((child) => (child instanceof Node ? child : printable(child)));

// put sets the text of a node if it has changed. Unchanged text is left alone, so that a
// selection stays.
export function put(node, text, className) {
  text = printable(text);
  if (node.textContent !== text) node.textContent = text;
  if (className !== undefined && node.className !== className) node.className = className;
}

// hint sets the text that a pointer over a node shows.
export const hint = (node, text) => (node.title = printable(text));

// fill replaces the children of a node if key has changed.
export function fill(node, key, make) {
  if (node.filled === key) return;
  node.filled = key;
  keepingFocus(node, () => node.replaceChildren(...nodes(make())));
}

// keepingFocus calls update, which may move or remove the focused element within parent. The focus then returns to that
// element, or goes to the element that has taken its place in its row. It never moves to the action of another row.
function keepingFocus(parent, update) {
  const focused = document.activeElement;
  if (!parent.contains(focused)) return update();
  const row = focused.closest("tr, li") ?? parent;
  const inRow = successorIn(row, focused);
  const inParent = successorIn(parent, focused);
  update();
  if (document.activeElement === focused) return;
  const successor = row.isConnected ? inRow() : focused.matches(".action") ? undefined : inParent();
  const next = focused.isConnected ? focused : (successor ?? parent.closest("[tabindex]"));
  next?.focus({ preventScroll: true });
}

// successorIn returns a function that finds the element which has taken the place of focused within scope.
function successorIn(scope, focused) {
  const peers = () => [...scope.querySelectorAll(focused.tagName)];
  const index = peers().indexOf(focused);
  return () => peers()[index] ?? peers().at(-1);
}

// focusTitle leads to a section.
export function focusTitle(section) {
  const title = section.querySelector("h2");
  title.tabIndex = -1;
  title.focus({ preventScroll: true });
  section.scrollIntoView({ block: "start" });
}

// keyed returns a function that updates the children of parent from a list of items. make
// creates the element for a new key, change updates it.
export function keyed(parent, keyOf, make, change) {
  const shown = new Map();
  const update = (items) => {
    const wanted = new Set();
    let at = parent.firstElementChild;
    for (const item of items) {
      const key = keyOf(item);
      if (wanted.has(key)) continue;
      wanted.add(key);
      let node = shown.get(key);
      if (!node) {
        shown.set(key, (node = make(item)));
        if (parent.tagName === "TBODY") nameCells(node.cells, parent.parentElement.tHead.rows[0].cells);
      }
      change(node, item);
      if (node === at) at = at.nextElementSibling;
      else parent.insertBefore(node, at);
    }
    for (const [key, node] of shown) {
      if (!wanted.has(key)) {
        node.remove();
        shown.delete(key);
      }
    }
  };
  return (items) => keepingFocus(parent, () => update(items));
}

// nameCells adds the names of their columns to cells. A phone shows a row as lines of text, without
// the head of the table.
function nameCells(cells, heads) {
  if (cells.length === heads.length) [...cells].forEach((cell, i) => (cell.dataset.column = heads[i].textContent));
}

// rowOf creates a table row with empty cells. The first one is the row header.
export function rowOf(classes, className) {
  const row = el("tr", { class: className });
  classes.forEach((of, i) => row.append(i === 0 ? el("th", { scope: "row", class: of || undefined }) : el("td", { class: of || undefined })));
  return row;
}

// pill shows a state in a cell: a word, coloured by its class.
export function pill(cell, word, className) {
  if (!cell.firstChild) cell.append(el("span"));
  put(cell.firstChild, word, `pill ${className}`);
  return cell.firstChild;
}
