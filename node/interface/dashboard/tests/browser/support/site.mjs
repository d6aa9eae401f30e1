// A local web server that returns a page for every path.
import { once } from "node:events";
import { createServer } from "node:http";

/** `page(path)` returns the HTML for a path, or `{ body, status, type }`. */
export async function startSite(domain, page) {
  const server = createServer((request, response) => {
    const content = page(request.url);
    const { body, status = 200, type = "text/html" } = typeof content === "object" ? content : { body: content };
    response.writeHead(status, { "Content-Type": `${type}; charset=utf-8` });
    response.end(body);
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
