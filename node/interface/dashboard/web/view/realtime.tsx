// The number of current visitors, updated by server-sent events, and today's sales.

import { type Accessor, createEffect, createSignal, onCleanup } from "solid-js";
import type { Realtime as Update } from "../api/types";
import { lazyPage } from "../app/lazy";
import type { Day } from "../model/dates";
import { formatShort, formatValue } from "../model/format";
import { showsCents } from "../model/money";
import { serverEvents } from "../model/server_events";
import { amounts } from "../model/values";
import { text } from "../text";
import { Show } from "./conditional";
import { Dialog } from "./dialog";
import { Sales } from "./list";
import { createReport, hasFinished } from "./report";
import { useClient } from "./session";

const Live = lazyPage(() => import("./live"));

/** The pauses before reconnecting after a stream has ended, and after a request has failed. */
const [reconnectMs, retryMs] = [2_000, 10_000];

export interface RealtimeState {
  visitors: Accessor<number | null>;
  isConnected: Accessor<boolean>;
}

/** Subscribes while the browser tab is visible. Calls `onUpdate` for every event. */
export function createRealtime(domain: Accessor<string>, onUpdate: () => void): RealtimeState {
  const client = useClient();
  const [visitors, setVisitors] = createSignal<number | null>(null);
  const [isConnected, setConnected] = createSignal(false);
  const [isVisible, setVisible] = createSignal(document.visibilityState === "visible");

  const onVisibility = (): void => void setVisible(document.visibilityState === "visible");
  document.addEventListener("visibilitychange", onVisibility);
  onCleanup(() => document.removeEventListener("visibilitychange", onVisibility));

  createEffect(() => {
    const path = "/api/v1/realtime?site=" + encodeURIComponent(domain());
    if (!isVisible()) return;
    const controller = new AbortController();
    const { signal } = controller;
    let retry: ReturnType<typeof setTimeout> | undefined;
    const listen = async (): Promise<void> => {
      let hadUpdate = false;
      try {
        const { body } = await client.fetch(path, { signal, headers: { Accept: "text/event-stream" } });
        for await (const { name, data } of serverEvents(body!)) {
          if (name !== "realtime") continue;
          hadUpdate = true;
          setConnected(true);
          setVisitors((JSON.parse(data) as Update).visitors);
          onUpdate();
        }
      } catch {
        // Refreshing the reports displays the error, if it lasts.
        if (!signal.aborted && !hadUpdate) onUpdate();
      }
      if (signal.aborted) return;
      setConnected(false);
      retry = setTimeout(() => void listen(), hadUpdate ? reconnectMs : retryMs);
    };
    void listen();
    onCleanup(() => {
      controller.abort();
      clearTimeout(retry);
      setConnected(false);
    });
  });

  return { visitors, isConnected };
}

/** The count is a button that opens the live view. */
export function RealtimeCount(props: { state: RealtimeState; domain: string; refreshTick: Accessor<number> }) {
  const client = useClient();
  const [isOpen, setOpen] = createSignal(false);
  return (
    <>
      <button
        type="button"
        class="realtime"
        classList={{ "is-live": props.state.isConnected() }}
        title={text.realtime.showLive}
        aria-haspopup="dialog"
        data-testid="realtime"
        onClick={() => setOpen(true)}
      >
        <span class="dot" aria-hidden="true" />
        <Show when={props.state.visitors() !== null} fallback={<span class="muted">{text.realtime.connecting}</span>}>
          <strong class="count" data-testid="realtime-count">
            {formatValue(props.state.visitors())}
          </strong>{" "}
          <span>{text.realtime.visitors(props.state.visitors() ?? 0)}</span>
          <Show when={!props.state.isConnected()}>
            <span class="muted">{text.realtime.reconnecting}</span>
          </Show>
        </Show>
      </button>
      <Show when={isOpen()}>
        <Dialog title={text.realtime.live} isWide={client.rights.canRead} onClose={() => setOpen(false)}>
          <Live domain={props.domain} refreshTick={props.refreshTick} />
        </Dialog>
      </Show>
    </>
  );
}

/** `currency` is the one in which net sales and zero sales are shown. */
export function SalesToday(props: { domain: string; today: Day; currency: string; refreshTick: Accessor<number>; onClick: () => void }) {
  const orders = createReport(
    () => ({ site_id: props.domain, date_range: [props.today, props.today], metrics: ["net_revenue"] }),
    props.refreshTick,
  );
  const net = () => orders.response()?.results[0]?.metrics[0];
  const report = createReport(
    () =>
      hasFinished(orders) && !net() ? { site_id: props.domain, date_range: [props.today, props.today], metrics: ["total_revenue"] } : null,
    props.refreshTick,
  );
  const sales = () => amounts(report.response()?.results[0]?.metrics[0]);
  // Within a guest's segment, a missing amount may be hidden instead of zero.
  const showsZero = useClient().guestScope?.segment == null;
  return (
    <Show when={(net() || (showsZero ? report.response() : sales().length > 0)) && !orders.isLoading()}>
      <button type="button" title={text.realtime.showToday} data-testid="sales-today" onClick={() => props.onClick()}>
        <strong>
          <Show when={net()} fallback={formatShort(sales().length > 0 ? sales() : { value: 0, currency: props.currency })}>
            <Sales value={net()} currency={props.currency} hasCents={showsCents([net()], props.currency)} />
          </Show>
        </strong>{" "}
        {text.realtime.salesToday}
      </button>
    </Show>
  );
}
