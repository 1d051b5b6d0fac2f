// Formats numbers and times.

export const percent = (share) => (share > 0 && share < 0.01 ? "<1 %" : `${Math.round(100 * share)} %`);

export function rate(n) {
  if (n === 0) return "0";
  if (n < 0.1) return n.toPrecision(1);
  if (n < 10) return n.toFixed(1);
  return count(Math.round(n));
}

export const count = (n) => n.toLocaleString("en-US");

export function bytes(n) {
  for (const unit of ["B", "KiB", "MiB", "GiB"]) {
    if (n < 1024 || unit === "GiB") return `${n < 10 && unit !== "B" ? n.toFixed(1) : Math.round(n)} ${unit}`;
    n /= 1024;
  }
}

export function millis(ms) {
  if (ms === null || ms === undefined) return "–";
  if (ms === 0) return "0 ms";
  if (ms < 10) return `${ms.toFixed(ms < 1 ? 2 : 1)} ms`;
  if (ms < 1000) return `${Math.round(ms)} ms`;
  return `${(ms / 1000).toFixed(ms < 10_000 ? 2 : 1)} s`;
}

export function lasting(ms) {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 86_400) return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`;
  return `${Math.floor(seconds / 86_400)} d ${Math.floor((seconds % 86_400) / 3600)} h`;
}

export const clock = (time) => new Date(time).toLocaleTimeString([], { hour12: false });

export function moment(time) {
  const at = new Date(time);
  return at.toDateString() === new Date().toDateString() ? clock(at) : `${at.toLocaleDateString([], { day: "numeric", month: "short" })} ${clock(at)}`;
}

// dateAndTime is for times that may be months away.
export const dateAndTime = (time) => new Date(time).toLocaleString([], { dateStyle: "medium", timeStyle: "short", hourCycle: "h23" });

export const short = (digest) => digest.slice(0, 12);

// few joins up to four names; of more it counts the rest.
export const few = (names) => (names.length <= 4 ? names.join(", ") : `${names.slice(0, 3).join(", ")} and ${names.length - 3} more`);

export const several = (n, one) => `${count(n)} ${one}${n === 1 ? "" : "s"}`;

// byName compares names as people order them: node-9 before node-10.
export const byName = new Intl.Collator("en", { numeric: true }).compare;
