// Parses a stream of server-sent events. `EventSource` cannot be used, because it cannot send an `Authorization` header.

export interface ServerEvent {
  name: string;
  data: string;
}

/** Yields the events of a response body until it ends. Comments and incomplete events are skipped. */
export async function* serverEvents(body: ReadableStream<Uint8Array>): AsyncGenerator<ServerEvent> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  let rest = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const blocks = (rest + decoder.decode(part.value, { stream: true })).split(/\r?\n\r?\n/);
    rest = blocks.pop() ?? "";
    for (const block of blocks) {
      const lines = block.split(/\r?\n/);
      const field = (name: string): string[] =>
        lines.filter((line) => line.startsWith(name + ":")).map((line) => line.slice(name.length + 1).replace(/^ /, ""));
      const data = field("data");
      if (data.length > 0) yield { name: field("event").at(-1) ?? "message", data: data.join("\n") };
    }
  }
}
