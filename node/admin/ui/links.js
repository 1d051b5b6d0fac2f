// Links to a route or an upstream, such as /#route=orders, which can be shared.

import { el } from "./dom.js";
import { find } from "./search.js";

const openers = {}; // by kind

// onLink registers the function that opens the details of an object of this kind.
export const onLink = (kind, open) => (openers[kind] = open);

const addressOf = (kind, name) => `#${kind}=${encodeURIComponent(name)}`;

export const linkTo = (kind, name) => el("a", { href: addressOf(kind, name) }, name);

// permalink returns the small link beside the name of an object.
export const permalink = (kind, name) => el("a", { class: "permalink", href: addressOf(kind, name), title: `Link to this ${kind}`, "aria-label": `Link to ${kind} ${name}` }, "#");

// followLink shows the object that the address of the page names. The search finds it even in a long list.
export function followLink() {
  const [[kind, name] = []] = new URLSearchParams(location.hash.slice(1));
  if (!Object.hasOwn(openers, kind)) return;
  openers[kind](name);
  find(name, `${kind}s`);
}

// A click on the link of the current address causes no hashchange.
document.addEventListener("click", ({ target }) => {
  if (target.hash && target.hash === location.hash) followLink();
});
