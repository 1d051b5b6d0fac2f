// Changes that the user can make: asked before, and told after. Who may only read is not
// offered any, and the node would refuse them.

import { byID, el, put } from "./dom.js";
import { get } from "./stream.js";

const dialog = byID("confirm");
let run;
let noticeEnds;
let place; // the element around the button that has opened the question

// The button may be replaced while the question is open, and the browser then has nowhere to return the focus to.
dialog.addEventListener("close", () => {
  if (document.activeElement === document.body || dialog.contains(document.activeElement)) place?.querySelector("button")?.focus();
});

byID("confirm-cancel").addEventListener("click", () => dialog.close());
byID("confirm-form").addEventListener("submit", async (event) => {
  event.preventDefault();
  const button = byID("confirm-do");
  button.disabled = true;
  put(byID("confirm-wrong"), "");
  // The user may close the question, and open another one, before the node answers.
  const change = run;
  const isStillAsked = () => dialog.open && run === change;
  try {
    const done = await change();
    if (isStillAsked()) dialog.close();
    notify(done);
  } catch (error) {
    if (isStillAsked()) put(byID("confirm-wrong"), error.message);
    else notify(error.message);
  }
  button.disabled = false;
});

// learnRole asks the node whether this user may make changes.
export async function learnRole() {
  const who = await get("/v1/caller");
  document.body.classList.toggle("writer", who.role === "write");
}

// actionButton creates a button that only users with the role write see. act opens a question.
export function actionButton(label, act, about) {
  const button = el("button", { type: "button", class: "action", "aria-label": about ? `${label} ${about}` : undefined }, label);
  button.addEventListener("click", async () => {
    place = button.parentElement;
    try {
      await act();
    } catch (error) {
      notify(error.message);
    }
  });
  return button;
}

// ask shows what would happen. If the user agrees, it calls change, which returns what to tell.
// warnings are those of the node's dry run.
export function ask({ title, text, warnings = [], details = [], label, change }) {
  run = change;
  put(byID("confirm-title"), title);
  put(byID("confirm-text"), text);
  byID("confirm-warnings").replaceChildren(...warnings.map((w) => el("li", {}, el("strong", {}, "Warning: "), w.object ? `${w.object}: ${w.detail}` : w.detail)));
  byID("confirm-details").replaceChildren(...details);
  put(byID("confirm-wrong"), "");
  put(byID("confirm-do"), warnings.length > 0 ? `${label} anyway` : label);
  dialog.showModal();
  byID("confirm-cancel").focus();
}

// notify shows a message for a while.
export function notify(text) {
  const notice = byID("notice");
  put(notice, text);
  notice.hidden = false;
  clearTimeout(noticeEnds);
  noticeEnds = setTimeout(() => (notice.hidden = true), 15_000);
}
