// A local web server that returns a page for every path.
import { once } from "node:events";
import { createServer } from "node:http";

/** `page(path)` returns the HTML for a path. */
export async function startSite(domain, page) {
  const server = createServer((request, response) => {
    response.writeHead(200, { "Content-Type": "text/html; charset=utf-8" });
    response.end(page(request.url));
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    url: `http://${domain}:${server.address().port}`,
    stop: async () => {
      server.close();
      server.closeAllConnections();
      await once(server, "close");
    },
  };
}
