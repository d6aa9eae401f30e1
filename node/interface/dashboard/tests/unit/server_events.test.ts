import { expect, test } from "vitest";
import { serverEvents } from "../../web/model/server_events";

test("events are parsed wherever the stream is split", async () => {
  const bytes = new TextEncoder().encode(": ping\n\nevent: realtime\ndata: ä\ndata:2\n\ndata: plain\r\n\r\ndata: incomplete");
  const body = new ReadableStream<Uint8Array>({
    start(controller) {
      for (const byte of bytes) controller.enqueue(Uint8Array.of(byte));
      controller.close();
    },
  });
  const events = [];
  for await (const event of serverEvents(body)) events.push(event);
  expect(events).toEqual([
    { name: "realtime", data: "ä\n2" },
    { name: "message", data: "plain" },
  ]);
});
