// An OpenID Connect provider on the loopback address. Any user name signs in, and is used as the email address.
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";

const secret = "client secret for tests";
const loginPage = `<!doctype html><title>Provider</title><form method="post"><input name="login" aria-label="User"><button>Continue</button></form>`;

/** `nodeUrls` are the public URLs of the clients. An address that starts with `unverified` is not verified. */
export async function startProvider(nodeUrls) {
  const { default: Provider } = await import("oidc-provider");
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const issuer = `http://127.0.0.1:${server.address().port}`;
  const provider = new Provider(issuer, {
    clients: [{ client_id: "ringtail", client_secret: secret, redirect_uris: nodeUrls.map((url) => `${url}/api/v1/sso/callback`) }],
    jwks: { keys: [generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" })] },
    cookies: { keys: ["cookie key for tests"] },
    claims: { email: ["email", "email_verified"], profile: ["name"] },
    pkce: { required: () => true },
    // The built-in pages load a font from another host.
    features: { devInteractions: { enabled: false } },
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    findAccount: (_, email) => ({
      accountId: email,
      claims: () => ({ sub: email, email, email_verified: !email.startsWith("unverified"), name: "Provider Name" }),
    }),
  });
  const interact = async (request, response) => {
    if (request.method === "GET") return response.setHeader("Content-Type", "text/html").end(loginPage);
    const accountId = new URLSearchParams(await text(request)).get("login");
    const grant = new provider.Grant({ accountId, clientId: "ringtail" });
    grant.addOIDCScope("openid email profile");
    return provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
  };
  const callback = provider.callback();
  server.on("request", (request, response) => (request.url.startsWith("/interaction/") ? interact : callback)(request, response));

  const directory = await mkdtemp(join(tmpdir(), "ringtail-oidc-"));
  await writeFile(join(directory, "secret"), secret, { mode: 0o600 });
  return {
    settings: {
      RINGTAIL_OIDC_ISSUER: issuer,
      RINGTAIL_OIDC_CLIENT_ID: "ringtail",
      RINGTAIL_OIDC_CLIENT_SECRET_FILE: join(directory, "secret"),
      RINGTAIL_OIDC_NAME: "Example ID",
    },
    async stop() {
      server.close();
      server.closeAllConnections();
      await Promise.all([once(server, "close"), rm(directory, { recursive: true })]);
    },
  };
}
