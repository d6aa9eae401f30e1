// The number of current visitors, updated by server-sent events.

import { type Accessor, createEffect, createSignal, onCleanup } from "solid-js";
import type { Realtime as Update } from "../api/types";
import { formatValue } from "../model/format";
import { text } from "../text";
import { Show } from "./conditional";

const retryMs = 10_000;

export interface RealtimeState {
  visitors: Accessor<number | null>;
  isConnected: Accessor<boolean>;
}

/** Subscribes while the browser tab is visible. Calls `onUpdate` for every event. */
export function createRealtime(domain: Accessor<string>, onUpdate: () => void): RealtimeState {
  const [visitors, setVisitors] = createSignal<number | null>(null);
  const [isConnected, setConnected] = createSignal(false);
  const [isVisible, setVisible] = createSignal(document.visibilityState === "visible");

  const onVisibility = (): void => void setVisible(document.visibilityState === "visible");
  document.addEventListener("visibilitychange", onVisibility);
  onCleanup(() => document.removeEventListener("visibilitychange", onVisibility));

  createEffect((before: string | undefined) => {
    const currentDomain = domain();
    if (currentDomain !== before) setVisitors(null);
    if (!isVisible()) return currentDomain;
    let source: EventSource;
    let retry: ReturnType<typeof setTimeout> | undefined;
    const listen = (): void => {
      source = new EventSource("/api/v1/realtime?site=" + encodeURIComponent(currentDomain));
      source.addEventListener("realtime", ({ data }) => {
        setConnected(true);
        setVisitors((JSON.parse(data) as Update).visitors);
        onUpdate();
      });
      source.onerror = () => {
        setConnected(false);
        // The browser reconnects after a lost connection, but not after an error response. Refreshing the reports displays that error.
        if (source.readyState !== EventSource.CLOSED) return;
        onUpdate();
        retry = setTimeout(listen, retryMs);
      };
    };
    listen();
    onCleanup(() => {
      source.close();
      clearTimeout(retry);
      setConnected(false);
    });
    return currentDomain;
  });

  return { visitors, isConnected };
}

export function RealtimeCount(props: { state: RealtimeState }) {
  return (
    <p class="realtime" classList={{ "is-live": props.state.isConnected() }} role="status" data-testid="realtime">
      <span class="dot" aria-hidden="true" />
      <Show when={props.state.visitors() !== null} fallback={<span class="muted">{text.realtime.connecting}</span>}>
        <strong class="count" data-testid="realtime-count">
          {formatValue(props.state.visitors())}
        </strong>
        <span>{text.realtime.visitors(props.state.visitors() ?? 0)}</span>
        <Show when={!props.state.isConnected()}>
          <span class="muted">{text.realtime.reconnecting}</span>
        </Show>
      </Show>
    </p>
  );
}
