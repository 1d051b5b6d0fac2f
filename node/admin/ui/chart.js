// A chart of the last hour: requests by status, errors and latency over the same time, with the
// changes of the route table.

import { el, put } from "./dom.js";
import { bytes, clock, millis, percent, rate } from "./format.js";

const svg = "http://www.w3.org/2000/svg";
const height = 40; // of a row, in units of its drawing

const rows = [
  { name: "Requests/s", unit: rate, layers: [["ok", (p) => p.requests - p.errors - p.status["4xx"]], ["client", (p) => p.status["4xx"], "4xx"], ["failed", (p) => p.errors, "errors"]] },
  { name: "Errors/s", unit: rate, layers: [["failed", (p) => p.errors]] },
  { name: "Highest p99", unit: millis, layers: [["slow", (p) => p.p99_ms]], absolute: true },
];

export class Chart {
  #history;
  #changes = [];
  #at; // index of the step that is described; undefined = none
  #paths = [];
  #tops = [];

  constructor(label) {
    this.element = el("div", { class: "chart", tabindex: 0, role: "slider", "aria-label": `${label}: arrow keys move through time`, "aria-valuemin": 0, "aria-valuemax": 0, "aria-valuenow": 0 });
    this.readout = el("p", { class: "readout soft" });
    this.plot = el("div", { class: "plot" });
    for (const row of rows) {
      const top = el("span", { class: "top" });
      const drawing = shape("svg", { viewBox: `0 0 1 ${height}`, preserveAspectRatio: "none", "aria-hidden": "true" });
      const paths = row.layers.map(([kind]) => shape("path", { class: kind }));
      drawing.append(...paths);
      this.plot.append(el("div", { class: "row" }, el("span", { class: "name" }, row.name, ...row.layers.filter(([, , label]) => label).map(([kind, , label]) => el("span", { class: `key ${kind}` }, label))), top, drawing));
      this.#tops.push(top);
      this.#paths.push({ drawing, paths });
    }
    this.marks = el("div", { class: "marks" });
    this.cursor = el("i", { class: "cursor", hidden: true });
    this.plot.append(this.marks, this.cursor);
    this.axis = el("div", { class: "axis soft", "aria-hidden": "true" });
    this.element.append(this.plot, this.axis, this.readout);
    this.plot.addEventListener("pointermove", (event) => this.#point(event));
    this.plot.addEventListener("pointerleave", () => this.#describe(undefined));
    this.element.addEventListener("keydown", (event) => this.#key(event));
    this.element.addEventListener("blur", () => this.#describe(undefined));
  }

  // show draws a history; changes are those of the route table.
  show(history, changes) {
    this.#history = withoutOpenStep(history);
    this.#changes = changes ?? this.#changes;
    const { points } = this.#history;
    rows.forEach((row, i) => this.#draw(row, this.#tops[i], this.#paths[i], points));
    this.element.setAttribute("aria-valuemax", points.length - 1);
    this.#drawMarks();
    this.#drawAxis();
    this.#describe(this.#at === undefined ? undefined : Math.min(this.#at, points.length - 1));
  }

  #draw(row, top, { drawing, paths }, points) {
    const scale = (p) => (row.absolute ? 1 : 1 / (p.seconds || 1));
    const highest = Math.max(...points.map((p) => row.layers.reduce((sum, [, of]) => sum + of(p), 0) * scale(p)), 0);
    put(top, highest > 0 ? `up to ${row.unit(highest)}` : "none");
    drawing.setAttribute("viewBox", `0 0 ${points.length} ${height}`);
    const base = points.map(() => 0);
    row.layers.forEach(([, of], layer) => {
      let line = "";
      points.forEach((p, i) => {
        const value = of(p) * scale(p);
        if (value <= 0) return;
        const from = y(base[i], highest);
        base[i] += value;
        line += `M${i} ${from}V${Math.min(y(base[i], highest), from - 0.6).toFixed(2)}H${i + 1}V${from}Z`;
      });
      paths[layer].setAttribute("d", line);
    });
  }

  #drawMarks() {
    const whole = this.#history.points.length * this.#history.step_seconds * 1000;
    const start = Date.parse(this.#history.start);
    const marks = this.#changes
      .map((c) => [c, Math.min(1, (Date.parse(c.at) - start) / whole)]) // a change in the open step is drawn at the end
      .filter(([, at]) => at >= 0)
      .map(([c, at]) => {
        const mark = el("i", { title: changeText(c) });
        mark.style.left = `${100 * at}%`;
        return mark;
      });
    this.marks.replaceChildren(...marks);
  }

  #drawAxis() {
    const { points, step_seconds: seconds } = this.#history;
    const whole = points.length * seconds * 1000;
    const start = Date.parse(this.#history.start);
    const every = whole > 1_800_000 ? 900_000 : whole > 600_000 ? 300_000 : 60_000;
    const times = [];
    for (let at = Math.ceil(start / every) * every; at < start + whole; at += every) {
      if (at - start < 0.03 * whole || start + whole - at < 0.1 * whole) continue;
      const time = el("span", {}, new Date(at).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", hour12: false }));
      time.style.left = `${(100 * (at - start)) / whole}%`;
      times.push(time);
    }
    this.axis.replaceChildren(...times, el("span", { class: "now" }, "now"));
  }

  #point(event) {
    const box = this.plot.getBoundingClientRect();
    const count = this.#history?.points.length ?? 0;
    this.#describe(count === 0 ? undefined : Math.min(count - 1, Math.max(0, Math.floor((count * (event.clientX - box.left)) / box.width))));
  }

  #key(event) {
    const last = (this.#history?.points.length ?? 0) - 1;
    const at = this.#at ?? last;
    const next = { ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: last, PageUp: at - 10, PageDown: at + 10 }[event.key];
    if (next === undefined || last < 0) return;
    event.preventDefault();
    this.#describe(Math.min(last, Math.max(0, next)));
  }

  // describe tells about one step in words.
  #describe(at) {
    this.#at = at;
    this.cursor.hidden = at === undefined;
    if (!this.#history) return;
    const { points, step_seconds: seconds, start } = this.#history;
    if (at === undefined) {
      put(this.readout, points.length < 117 ? `since ${clock(start)}, when the nodes began to count` : "");
      return;
    }
    this.cursor.style.left = `${(100 * (at + 0.5)) / points.length}%`;
    const p = points[at];
    const length = p.seconds || 1;
    const from = Date.parse(start) + 1000 * seconds * at;
    const changed = this.#changes.filter((c) => Date.parse(c.at) >= from && Date.parse(c.at) < from + 1000 * seconds);
    const text = p.seconds === 0 ? [clock(from), "no data", ...changed.map(changeText)] : [
      clock(from),
      `${rate(p.requests / length)} requests/s`,
      p.errors > 0 ? `${rate(p.errors / length)} errors/s (${percent(p.errors / p.requests)})` : "no errors",
      p.status["4xx"] > 0 ? `${rate(p.status["4xx"] / length)} 4xx/s` : "",
      p.requests > 0 ? `p99 ${millis(p.p99_ms)}` : "",
      `${bytes(p.bytes_out / length)}/s sent`,
      ...changed.map(changeText),
    ];
    put(this.readout, text.filter(Boolean).join(" · "));
    this.element.setAttribute("aria-valuenow", at);
    this.element.setAttribute("aria-valuetext", this.readout.textContent);
  }
}

// withoutOpenStep leaves out the current step until the nodes have counted a part of it. It would look like an outage.
function withoutOpenStep(history) {
  const { points } = history;
  return points.length > 1 && points.at(-1).seconds === 0 ? { ...history, points: points.slice(0, -1) } : history;
}

const changeText = (c) => `version ${c.version}${c.message ? `: ${c.message}` : ""}`;

const y = (value, highest) => Number((height - (height * value) / highest).toFixed(2));

function shape(tag, attributes) {
  const made = document.createElementNS(svg, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
}
