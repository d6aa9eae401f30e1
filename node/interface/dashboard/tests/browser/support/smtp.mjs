// An SMTP server on the loopback address that keeps the messages it receives.
import { EventEmitter, once } from "node:events";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { waitMsMax } from "./wait.mjs";

export async function startSmtp() {
  const unread = [];
  const arrivals = new EventEmitter();
  const sockets = new Set();
  const server = createServer((socket) => {
    sockets.add(socket);
    let recipients = [];
    let lines = null;
    const reply = (text) => socket.write(text + "\r\n");
    const receive = (line) => {
      if (line !== ".") return lines.push(line.replace(/^\./, ""));
      for (const to of recipients) unread.push({ to, raw: lines.join("\n"), text: decode(lines.join("\n")) });
      [recipients, lines] = [[], null];
      arrivals.emit("message");
      return reply("250 OK");
    };
    const command = (line) => {
      if (/^QUIT/i.test(line)) return socket.end("221 Bye\r\n");
      if (/^RCPT/i.test(line)) recipients.push(/<(.*)>/.exec(line)[1]);
      if (/^DATA/i.test(line)) lines = [];
      return reply(lines ? "354 Continue" : "250 OK");
    };
    createInterface({ input: socket, crlfDelay: Infinity })
      .on("line", (line) => (lines ? receive(line) : command(line)))
      // A node that is killed resets its connection.
      .on("error", () => socket.destroy());
    reply("220 localhost ESMTP");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");

  /** Waits for the next unread message to an address, and returns its `raw` and decoded `text`. */
  const next = async (to) => {
    const signal = AbortSignal.timeout(waitMsMax);
    while (!unread.some((message) => message.to === to)) await once(arrivals, "message", { signal });
    return unread.splice(
      unread.findIndex((message) => message.to === to),
      1,
    )[0];
  };
  return {
    /** The settings that make a node use this server. Account emails also need the node's `port` option. */
    settings: {
      RINGTAIL_SMTP_SERVER: `127.0.0.1:${server.address().port}`,
      RINGTAIL_SMTP_SECURITY: "none",
      RINGTAIL_MAIL_FROM: "ringtail@stats.test",
    },
    unread,
    next,
    /** Returns the single-use link in the next message to an address. */
    async nextLink(to) {
      const { text } = await next(to);
      const link = /http:\/\/[^\s"<>]+\/-\/link#[^\s"<>]+/.exec(text);
      if (!link) throw new Error(`the message to ${to} has no link:\n${text}`);
      return link[0];
    },
    async stop() {
      for (const socket of sockets) socket.destroy();
      await once(server.close(), "close");
    },
  };
}

/** Returns the decoded bodies of all parts of a MIME message. */
function decode(message) {
  const at = message.indexOf("\n\n");
  const [head, body] = [message.slice(0, at), message.slice(at + 2)];
  const boundary = /boundary="?([^"\s;]+)/i.exec(head)?.[1];
  if (boundary) return body.split(`--${boundary}`).slice(1, -1).map(decode).join("\n");
  if (/encoding: base64/i.test(head)) return Buffer.from(body, "base64").toString();
  if (!/encoding: quoted-printable/i.test(head)) return body;
  return body.replaceAll("=\n", "").replace(/(=[0-9A-F]{2})+/g, (bytes) => Buffer.from(bytes.replaceAll("=", ""), "hex").toString());
}
