// Loads the route table and its history when there is a new version.

import * as changes from "./changes.js";
import { showTenants } from "./clients.js";
import * as grid from "./grid.js";
import * as hour from "./hour.js";
import * as limits from "./limits.js";
import * as listeners from "./listeners.js";
import { showRoutes } from "./problems.js";
import * as routes from "./routes.js";
import * as service from "./service.js";
import * as storedTenants from "./storedtenants.js";
import { get } from "./stream.js";
import * as tenant from "./tenant.js";

let loaded = "";

export async function follow({ version, digest }) {
  const wanted = `${version} ${digest}`;
  if (wanted === loaded) return;
  loaded = wanted;
  if (version === 0) showRoutes(0); // such a node may refuse the calls below
  try {
    const [table, history] = await Promise.all([get("/v1/routes?hide_secrets=1"), get("/v1/routes/history")]);
    if (wanted !== loaded) return; // there is a newer one
    listeners.showTable(table);
    routes.showTable(table);
    grid.showTable(table);
    showRoutes(table.routes?.length ?? 0);
    service.showTable(table, history);
    tenant.showTable(table);
    showTenants(table);
    storedTenants.showTable(table);
    limits.showTable(table);
    changes.showHistory(history);
    hour.showChanges(history);
  } catch {
    loaded = ""; // the next status tries again
  }
}
