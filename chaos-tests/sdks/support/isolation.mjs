// Fails unless loopback is the only network. A test file imports this module first, so that it runs before any SDK is loaded.

import { networkInterfaces } from "node:os";

const interfaces = Object.keys(networkInterfaces());
if (interfaces.join() !== "lo") {
  throw new Error(`The SDKs require a network namespace with only loopback, but found [${interfaces}]. Run chaos-tests/sdks/test.`);
}

// A proxy is unreachable in the namespace, and some SDKs would use it for loopback addresses too.
for (const name of Object.keys(process.env).filter((name) => /_proxy$/i.test(name))) {
  delete process.env[name];
}
