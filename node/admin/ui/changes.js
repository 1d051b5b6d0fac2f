// The history of the route table, and the way back to an earlier version.

import { actionButton, ask } from "./actions.js";
import { byID, el, keyed, put } from "./dom.js";
import { few, moment, several } from "./format.js";
import { post } from "./stream.js";
import { matches, onSearch, showRest } from "./search.js";

const shownAtMost = 10;

let history = [];
const update = keyed(byID("changes-list"), (c) => `${c.id} ${c === history[0]}`, make, () => {});
onSearch(draw);

export function showHistory(now) {
  history = now;
  draw();
}

function draw() {
  const found = history.filter((c) => matches(c.id, c.by, c.message, ...c.changes.map((o) => o.name)));
  update(found.slice(0, shownAtMost));
  put(byID("changes-count"), history.length > 0 ? `version ${history[0].version} since ${moment(history[0].at)}` : "");
  showRest("changes", Math.min(found.length, shownAtMost), found.length, history.length, "no changes yet");
}

function make(c) {
  const action = c === history[0] ? el("span", { class: "soft" }, "current") : actionButton("Roll back", () => rollBack(c.id), `to version ${c.version}`);
  return changeItem(c, c.version, action);
}

// changeItem returns the list item of a version, which it calls by the given name.
export function changeItem(c, name, ...actions) {
  const summary = el("summary", {}, summaryOf(c.changes));
  if (c.conflict) summary.append(" ", el("span", { class: "bad" }, "partly overwritten by a concurrent edit"));
  const about = [c.message, c.by ? `by ${c.by}` : "", `at ${c.node}`].filter(Boolean).join(" · ");
  return el(
    "li",
    { class: "change" },
    el("div", {}, el("strong", {}, `version ${name}`), " ", el("time", { class: "soft", datetime: c.at }, moment(c.at))),
    el("div", {}, el("p", {}, about), el("details", {}, summary, ...diffs(c.changes))),
    ...actions,
  );
}

const verbs = { create: "created", update: "changed", delete: "deleted" };

function summaryOf(changes) {
  const by = Map.groupBy(changes, (c) => c.op);
  return [...by].map(([op, all]) => `${verbs[op] ?? op} ${all.length > 4 ? several(all.length, "object") : few(all.map((c) => `${c.kind} ${c.name}`))}`).join("; ");
}

const diffsAtMost = 50;

function diffs(changes) {
  const shown = changes.slice(0, diffsAtMost).map((c) => el("pre", {}, ...lines(c.diff ?? `${verbs[c.op]} ${c.kind} ${c.name}`)));
  if (changes.length > diffsAtMost) shown.push(el("p", { class: "soft" }, `and ${several(changes.length - diffsAtMost, "more object")}`));
  return shown;
}

const kinds = { "+": "added", "-": "removed" };

function lines(diff) {
  return diff
    .split("\n")
    .filter((line) => !/^(diff|---|\+\+\+) /.test(line))
    .map((line) => el("span", { class: kinds[line[0]] }, `${line}\n`));
}

// rollBack shows what would change before it restores a version, VERSION@NODE.
function rollBack(id) {
  const [number] = id.split("@");
  return takeBack("rollback", id, {
    title: `Roll back to version ${number}?`,
    none: `The route table already has the content of version ${number}.`,
    some: "All nodes get its content",
    label: "Roll back",
    done: `has the content of version ${number}`,
  });
}

// undo shows what would change before it takes back a version, VERSION@NODE. Other edits stay.
export function undo(id) {
  const [number] = id.split("@");
  return takeBack("undo", id, {
    title: `Undo version ${number}?`,
    none: `The changes of version ${number} have already been reverted.`,
    some: "Other edits stay. All nodes get the result",
    label: "Undo",
    done: `reverts version ${number}`,
  });
}

async function takeBack(how, id, { title, none, some, label, done }) {
  const path = `/v1/routes/${how}?version=${encodeURIComponent(id)}`;
  const { changes, version, warnings } = await post(`${path}&dry_run=true`, {});
  ask({
    title,
    text: changes.length === 0 ? none : `${some} as version ${version + 1}: ${summaryOf(changes)}.`,
    warnings,
    details: diffs(changes),
    label,
    change: async () => {
      const applied = await post(path, {}, { "If-Match": String(version) });
      return applied.id ? `version ${applied.version} ${done}` : "nothing had to be changed";
    },
  });
}
