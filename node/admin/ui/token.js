// The dialog that asks for a token.

import { byID, put } from "./dom.js";

const dialog = byID("token");
let answer; // resolves the open question

// askForToken returns a promise of a token. refusal says what was wrong with the last token. file has a token for
// programs on the node's machine, if this is its browser.
export function askForToken(refusal, file) {
  put(byID("token-wrong"), refusal);
  if (file) put(byID("token-file"), `On the node's machine, the file ${file} has one.`);
  dialog.showModal();
  return new Promise((resolve) => (answer = resolve));
}

byID("token-form").addEventListener("submit", (event) => {
  event.preventDefault();
  const token = byID("token-value").value.trim();
  byID("token-value").value = "";
  const [foreign] = /[^ -~]/u.exec(token) ?? []; // fetch would throw, or send other bytes than the node has
  if (foreign) return put(byID("token-wrong"), `A token cannot contain the character ${foreign}. Copy it again as plain text.`);
  answer(token);
  answer = undefined;
  dialog.close();
});

// The page is useless without a token. Browsers let a page refuse only the first Escape.
dialog.addEventListener("cancel", (event) => event.preventDefault());
dialog.addEventListener("close", () => answer && !dialog.open && dialog.showModal());
