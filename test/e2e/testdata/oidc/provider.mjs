// An OpenID Connect provider for the tests. Arguments: its port, and the origin of the gateway.
// POST /control changes its state, and returns that state.
import { createSign, generateKeyPairSync } from "node:crypto";
import { json } from "node:stream/consumers";
import Provider from "oidc-provider";

const [port, gateway] = process.argv.slice(2);
const newKey = () => generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
const key = newKey();
const state = {
  ttl: 3600, // of access tokens, in seconds
  tamper: null, // claims that replace those of the next ID tokens; with "otherKey", an unknown key signs them
  refreshes: 0,
  refused: 0,
  logouts: [], // the bodies of back-channel requests, which the test delivers
  accessToken: "",
  refreshToken: "",
};

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{
    client_id: "wiki",
    client_secret: "s3cret+/:%",
    grant_types: ["authorization_code", "refresh_token"],
    redirect_uris: [`${gateway}/.meshgw/callback`],
    post_logout_redirect_uris: [`${gateway}/bye`],
    backchannel_logout_uri: `${gateway}/.meshgw/backchannel`,
    backchannel_logout_session_required: true,
  }],
  jwks: { keys: [{ ...key.export({ format: "jwk" }), kid: "k1" }] },
  cookies: { keys: ["test"] },
  claims: { email: ["email"], profile: ["groups"] },
  findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, email: `${id}@example.com`, groups: id === "eve" ? ["guests"] : ["staff", "dev"] }) }),
  pkce: { required: () => true },
  issueRefreshToken: () => true,
  rotateRefreshToken: true,
  ttl: { AccessToken: () => state.ttl, IdToken: 3600, RefreshToken: 3600, Session: 3600, Grant: 3600, Interaction: 3600 },
  features: {
    devInteractions: { enabled: false },
    introspection: { enabled: true, allowedPolicy: () => true },
    revocation: { enabled: true, allowedPolicy: () => true },
    backchannelLogout: { enabled: true },
    rpInitiatedLogout: {
      logoutSource: (ctx, form) => { ctx.body = `${form}<button id=yes form=op.logoutForm name=logout value=yes>Log out</button>`; },
      postLogoutSuccessSource: (ctx) => { ctx.body = "logged out at the provider"; },
    },
  },
  renderError: (ctx, out) => { ctx.body = JSON.stringify(out); },
  fetch: async (_, options) => {
    state.logouts.push(String(options.body));
    return new Response();
  },
});

function tampered(token) {
  const { otherKey, ...claims } = state.tamper;
  const [header, payload] = token.split(".");
  const text = `${header}.${Buffer.from(JSON.stringify({ ...JSON.parse(Buffer.from(payload, "base64url")), ...claims })).toString("base64url")}`;
  return `${text}.${createSign("sha256").update(text).sign(otherKey ? newKey() : key, "base64url")}`;
}

async function interact(ctx) {
  const { params } = await provider.interactionDetails(ctx.req, ctx.res);
  const accountId = ctx.query.user;
  if (!accountId) {
    ctx.body = "<form><input id=user name=user><button id=login>Log in</button></form>";
    return;
  }
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  ctx.redirect(await provider.interactionResult(ctx.req, ctx.res, { login: { accountId }, consent: { grantId: await grant.save() } }));
}

provider.use(async (ctx, next) => {
  if (ctx.path === "/control") {
    ctx.body = Object.assign(state, await json(ctx.req));
  } else if (ctx.path.startsWith("/interaction/")) {
    await interact(ctx);
  } else {
    await next();
  }
  if (ctx.path !== "/token") return;
  if (ctx.oidc.params?.grant_type === "refresh_token") state[ctx.status === 200 ? "refreshes" : "refused"]++;
  if (ctx.status !== 200) return;
  Object.assign(state, { accessToken: ctx.body.access_token, refreshToken: ctx.body.refresh_token });
  if (state.tamper) ctx.body.id_token = tampered(ctx.body.id_token);
});

provider.listen(port, "127.0.0.1");
