// Start of the status page: passes the data of each topic to the modules that show it.

import { learnRole } from "./actions.js";
import * as cache from "./cache.js";
import { showBans } from "./clients.js";
import * as dns from "./dns.js";
import { byID, put } from "./dom.js";
import * as drains from "./drains.js";
import { showEvents } from "./events.js";
import * as figures from "./figures.js";
import { clock, few } from "./format.js";
import * as grid from "./grid.js";
import { showHistory } from "./hour.js";
import { showLimits } from "./limits.js";
import { followLink } from "./links.js";
import * as listeners from "./listeners.js";
import * as map from "./map.js";
import * as member from "./member.js";
import * as nodes from "./nodes.js";
import { showDoctor } from "./problems.js";
import { listNamed } from "./requests.js";
import * as routes from "./routes.js";
import * as service from "./service.js";
import { showFindings } from "./sorting.js";
import * as storedTenants from "./storedtenants.js";
import { follow, onToken } from "./stream.js";
import * as table from "./table.js";
import * as tenant from "./tenant.js";
import { traceNamed } from "./trace.js";
import { showTrial } from "./trial.js";
import * as upstreams from "./upstreams.js";

let name = "";
let problems = 0;
let members = [];

const topics = {
  status(s) {
    name = s.node.name;
    put(byID("self-name"), name);
    const { word, level } = member.stateOf(s.node.state);
    put(byID("self-state"), word, `pill ${level}`);
    put(byID("self-more"), `region ${s.node.region}${s.node.zone ? `, zone ${s.node.zone}` : ""} · meshgw ${s.node.version}${s.commit ? ` (commit ${s.commit})` : ""}`);
    byID("isolated").hidden = !s.isolated;
    showMaintenance(s.features?.maintenance ?? []);
    drains.showStatus(s);
    listeners.showStatus(s);
    cache.showStatus(s);
    dns.showStatus(s);
    figures.showStatus(s);
    nodes.showStatus(s);
    upstreams.showStatus(s);
    grid.showStatus(s);
    service.showStatus(s);
    table.follow(s.routes);
    storedTenants.refresh();
    showTrial(s.routes.trial);
    title();
  },
  mesh(m) {
    members = m.members.filter((one) => one.status !== "left");
    member.showMembers(members);
    grid.showMembers(members);
    showMembers();
  },
  traffic(t) {
    member.showTraffic(t);
    figures.showTraffic(t);
    nodes.showTraffic(t);
    routes.showTraffic(t);
    grid.showTraffic(t);
    service.showTraffic(t);
    map.showTraffic(t);
    showMembers();
  },
  doctor(d) {
    problems = showDoctor(d);
    service.showDoctor(d);
    showFindings(d.checks.flatMap((c) => c.findings));
    title();
  },
  limits: showLimits,
  bans: showBans,
  certificates: listeners.showCertificates,
  events: showEvents,
  history: showHistory,
};

function showMaintenance(hosts) {
  byID("maintenance").hidden = hosts.length === 0;
  put(byID("maintenance"), `Maintenance mode is on for ${few(hosts.map((host) => (host === "*" ? "all hosts" : host)))}. Clients get status 503 and the maintenance page.`);
}

function showMembers() {
  figures.showMembers(members);
  map.showMembers(members);
  nodes.showMembers(members);
}

function title() {
  const said = problems > 0 ? `(${problems}) ` : "";
  if (document.title !== `${said}${name} · meshgw`) document.title = `${said}${name} · meshgw`;
}

let lost; // when the connection ended

function connection(word, text) {
  if (word === "on") {
    lost = undefined;
    learnRole().catch(() => {}); // without a role, no changes are offered
  }
  if (word === "off") lost ??= clock(Date.now());
  document.body.classList.toggle("stale", lost !== undefined);
  put(byID("connection"), lost ? `no connection since ${lost}` : text, `connection ${lost ? "off" : word}`);
}

// Asks the user for a token only once, even if several requests need it.
onToken(
  (wrong, file) =>
    new Promise((given) => {
      const dialog = byID("token");
      put(byID("token-wrong"), wrong ? "The node does not accept this token." : "");
      put(byID("token-file"), file ? `On the node's machine, the file ${file} has one.` : "");
      dialog.showModal();
      dialog.oncancel = (event) => event.preventDefault();
      byID("token-form").onsubmit = (event) => {
        event.preventDefault();
        const value = byID("token-value").value.trim();
        byID("token-value").value = "";
        dialog.close();
        given(value);
      };
    }),
);

traceNamed();
listNamed();
followLink();
service.panel.followAddress();
tenant.panel.followAddress();
window.addEventListener("hashchange", traceNamed);
window.addEventListener("hashchange", listNamed);
window.addEventListener("hashchange", followLink);
follow("/v1/live?page=1", (topic, data) => topics[topic]?.(data), connection);
