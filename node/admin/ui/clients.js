// Tenants and bans.

import { count, lasting, several } from "./format.js";
import { linkTo } from "./links.js";
import { list } from "./list.js";
import { requestsLink } from "./requests.js";

const tenantList = list("tenant", ["", "fold", "", "", "act"]);
const banList = list("ban", ["", "", "", "fold"]);

export function showTenants(table) {
  tenantList((table.tenants ?? []).map((t) => ({
    key: t.name,
    title: () => linkTo("tenant", t.name),
    link: () => requestsLink({ tenant: t.name }, `tenant ${t.name}`),
    cells: [t.name, identityOf(t.identify ?? {}), limitsOf(t.limits ?? {}), t.priority ?? "as the route"],
  })));
}

// identityOf leaves out the value of a header, which may be secret.
export function identityOf({ header, api_key_sha256: keys, jwt_claim: claim, mtls_san: san }) {
  if (keys) return several(keys.length, "API key");
  if (claim) return `claim ${claim.name} = ${claim.value}`;
  if (san) return `client certificate for ${san}`;
  return header ? `header ${header}` : "";
}

export function limitsOf({ rate, burst, concurrency, shadow }) {
  const parts = [rate, burst && `burst ${count(burst)}`, concurrency && `${count(concurrency)} concurrent`, shadow && "not enforced"];
  return parts.filter(Boolean).join(", ") || "none";
}

export function showBans(bans) {
  banList((bans ?? []).map((b) => ({ key: b.cidr, cells: [b.cidr, lasting(b.left_ms), b.by, b.reason] })));
}
