// Start of the status page: passes the data of each topic to the modules that show it.

import { learnRole } from "./actions.js";
import { followAddress, keepInView } from "./address.js";
import * as cache from "./cache.js";
import { showBans } from "./clients.js";
import * as dns from "./dns.js";
import { byID, put } from "./dom.js";
import * as drainList from "./drainlist.js";
import * as drains from "./drains.js";
import { markFailingRegions } from "./endpointstate.js";
import * as envoys from "./envoys.js";
import { showEvents } from "./events.js";
import * as figures from "./figures.js";
import { few } from "./format.js";
import * as grid from "./grid.js";
import * as hour from "./hour.js";
import { showLimits } from "./limits.js";
import * as listeners from "./listeners.js";
import * as map from "./map.js";
import * as member from "./member.js";
import * as nodes from "./nodes.js";
import { showDoctor } from "./problems.js";
import * as routes from "./routes.js";
import * as service from "./service.js";
import { showFindings } from "./sorting.js";
import * as storedTenants from "./storedtenants.js";
import { follow } from "./stream.js";
import * as table from "./table.js";
import "./trace.js";
import { showTrial } from "./trial.js";
import * as upstreams from "./upstreams.js";

let name = "";
let problems = 0;
let members = [];
let findings = [];

const topics = {
  status(s) {
    const isFirst = name === "";
    name = s.node.name;
    put(byID("self-name"), name);
    const { word, level } = member.stateOf(s.node.state);
    put(byID("self-state"), word, `pill ${level}`);
    put(byID("self-more"), `region ${s.node.region}${s.node.zone ? `, zone ${s.node.zone}` : ""} · meshgw ${s.node.version}${s.commit ? ` (commit ${s.commit})` : ""}`);
    byID("isolated").hidden = !s.isolated;
    showMaintenance(s.features?.maintenance ?? []);
    if (isFirst) keepInView();
    markFailingRegions(s.upstreams, findings);
    drains.showStatus(s);
    drainList.showStatus(s);
    envoys.showStatus(s);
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
    member.showMembers(m.members);
    drainList.showMembers(members);
    grid.showMembers(members);
    hour.showMembers(members);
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
    findings = d.checks.flatMap((c) => c.findings);
    showFindings(findings);
    title();
  },
  limits: showLimits,
  bans: showBans,
  certificates: listeners.showCertificates,
  events: showEvents,
  history: hour.showHistory,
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

followAddress();
follow(
  "/v1/live?page=1",
  (topic, data) => topics[topic]?.(data),
  learnRole, // without a role, no changes are offered
);
