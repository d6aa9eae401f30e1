// An HTTP proxy between an SDK and the node. It records the node's responses, because many SDKs do not report errors.

import { EventEmitter, once } from "node:events";
import { createServer, request as httpRequest } from "node:http";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";

const GZIP_MAGIC = Buffer.from([0x1f, 0x8b]);

export class RecordingProxy {
  /** The requests that the node has answered, with their decompressed bodies and the node's status and headers. */
  exchanges = [];
  #events = new EventEmitter();
  #server = createServer((request, response) => this.#forward(request, response).catch((error) => response.destroy(error)));
  #upstream;
  #failsOnceAt;

  /** The first request that contains the text `failsOnceAt` reaches the node, but the SDK receives a 503 for it. */
  constructor(upstream, failsOnceAt) {
    this.#upstream = upstream;
    this.#failsOnceAt = failsOnceAt;
  }

  async start() {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    this.url = new URL(`http://127.0.0.1:${this.#server.address().port}`);
  }

  stop() {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  /** Resolves when the node has answered the next request. */
  nextExchange() {
    return once(this.#events, "exchange");
  }

  async #forward(request, response) {
    const { method, url, headers } = request;
    const bytes = await buffer(request);
    const [reply] = await once(httpRequest(this.#upstream, { method, path: url, headers, agent: false }).end(bytes), "response");
    const replyBytes = await buffer(reply);

    const body = (bytes.subarray(0, 2).equals(GZIP_MAGIC) ? gunzipSync(bytes) : bytes).toString();
    this.exchanges.push({ method, url, body, status: reply.statusCode, headers: reply.headers });
    if (this.#failsOnceAt && body.includes(this.#failsOnceAt)) {
      this.#failsOnceAt = undefined;
      response.writeHead(503).end();
    } else {
      response.writeHead(reply.statusCode, reply.headers).end(replyBytes);
    }
    this.#events.emit("exchange");
  }
}
