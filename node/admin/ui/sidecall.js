// Data that only some meshes have, and that the page therefore asks for separately.

import { byID, put } from "./dom.js";
import { moment } from "./format.js";
import { get } from "./stream.js";

const refreshAfter = 3000; // ms

// sideCall returns a function that loads a path and calls show with the result, unless it has done so lately. If the
// call fails, the section keeps its rows and says how old they are. show may return a warning.
export function sideCall(section, path, show) {
  let dueAt = 0;
  let loadedAt;
  return async () => {
    if (performance.now() < dueAt) return;
    dueAt = Infinity;
    try {
      put(byID(`${section}-more`), show(await get(path)) ?? "");
      loadedAt = Date.now();
    } catch (error) {
      put(byID(`${section}-more`), `${loadedAt ? `This list is from ${moment(loadedAt)}. ` : ""}${error.message}`);
    }
    dueAt = performance.now() + refreshAfter;
  };
}
