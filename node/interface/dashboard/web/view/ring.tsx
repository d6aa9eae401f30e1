// The ring status page for operators: overall health, recommended actions, nodes, groups and jobs.

import { createEffect, createMemo, Index } from "solid-js";
import type { RingSnapshot } from "../api/ring";
import { basePath } from "../model/base_path";
import { clockTime } from "../model/format";
import { sentences, steps, versionLabel } from "../model/ring";
import { text } from "../text";
import { ringText } from "../text/ring";
import { Show } from "./conditional";
import { createPoll } from "./poll";
import { Prose } from "./prose";
import { Groups, Jobs, Nodes } from "./ring_tables";
import { useClient } from "./session";
import { Snippet } from "./snippet";
import "../style/ring.css";

export function RingPage() {
  const client = useClient();
  const { latest, error } = createPoll((signal) => client.ring(signal));
  const snapshot = (): RingSnapshot | null => latest()?.response ?? null;
  const messages = createMemo((): string[] => {
    const [found, failure] = [snapshot(), error()];
    // If the node does not respond, show the error instead of an outdated health summary.
    return failure ? [failure] : found ? sentences(found.status.summary) : [text.app.loading];
  });
  const condition = (): string => (error() ? "silent" : (snapshot()?.status.summary.condition ?? "unknown"));
  createEffect(() => {
    document.title = `${messages()[0]} · Ringtail`;
  });
  return (
    <>
      <Show when={latest()}>
        {(latest) => (
          <p class="muted" data-testid="as-of">
            {ringText.asOf(
              clockTime(latest().at),
              latest().response.status.node.id,
              versionLabel(latest().response.status.version, latest().response.status.node.commit),
            )}
          </p>
        )}
      </Show>
      <div class="ring">
        <section class="card health" data-condition={condition()} data-testid="health">
          <div role="status">
            <p class="health-text">
              <span class="dot" aria-hidden="true" />
              <span>{messages()[0]}</span>
            </p>
            <Index each={messages().slice(1)}>{(sentence) => <p>{sentence()}</p>}</Index>
          </div>
          <Show when={error() ? latest() : null}>{(latest) => <p class="muted">{ringText.stale(clockTime(latest().at))}</p>}</Show>
          <Show when={error() ? null : snapshot()}>{(snapshot) => <Steps snapshot={snapshot()} />}</Show>
        </section>
        <Show when={snapshot()}>
          {(snapshot) => (
            <div class="ring-parts" classList={{ "is-stale": error() !== null }}>
              <Nodes snapshot={snapshot()} />
              <Groups snapshot={snapshot()} />
              <Jobs snapshot={snapshot()} />
            </div>
          )}
        </Show>
      </div>
    </>
  );
}

function Steps(props: { snapshot: RingSnapshot }) {
  const list = createMemo(() => steps(props.snapshot, location.origin + basePath));
  return (
    <Show when={list().length > 0}>
      <ol class="steps">
        <Index each={list()}>
          {(step) => (
            <li>
              <p>{step().label}</p>
              <Snippet text={step().command} />
            </li>
          )}
        </Index>
      </ol>
      <Show when={list().some(({ command }) => command.includes("--server"))}>
        <p class="hint muted">
          <Prose text={ringText.steps.hint} />
        </p>
      </Show>
    </Show>
  );
}
