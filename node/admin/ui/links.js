// Links to a named object, such as /#route=orders, which can be shared.

import { hashOf } from "./address.js";
import { el } from "./dom.js";

export const linkTo = (kind, name) => el("a", { href: hashOf({ [kind]: name }) }, name);

// permalink returns the small link beside the name of an object.
export const permalink = (kind, name) => el("a", { class: "permalink", href: hashOf({ [kind]: name }), title: `Link to this ${kind}`, "aria-label": `Link to ${kind} ${name}` }, "#");
