// Page layouts, cards and notices.

import { createEffect, createUniqueId, For, type JSX } from "solid-js";
import { plainName } from "../model/names";
import { Show } from "../view/conditional";
import { Logo } from "../view/logo";

/** Keeps the title of the browser tab up to date. */
export function usePageTitle(title: () => string): void {
  createEffect(() => {
    document.title = `${title()} · Ringtail`;
  });
}

/** A page with a heading. `narrow` suits a single form or list. */
export function Page(props: { title: string; hint?: JSX.Element; actions?: JSX.Element; narrow?: boolean; children: JSX.Element }) {
  usePageTitle(() => props.title);
  return (
    <main class="page" classList={{ "is-narrow": props.narrow }}>
      <header class="page-head">
        <div>
          <h1>{props.title}</h1>
          <p class="muted">{props.hint}</p>
        </div>
        <div class="actions">{props.actions}</div>
      </header>
      {props.children}
    </main>
  );
}

/** A small centred page, for signing in and for messages. */
export function Prompt(props: { title: string; hint?: JSX.Element; children?: JSX.Element }) {
  usePageTitle(() => props.title);
  return (
    <main class="prompt">
      <Logo />
      <header>
        <h1>{props.title}</h1>
        <p class="muted">{props.hint}</p>
      </header>
      {props.children}
    </main>
  );
}

export interface Section {
  id: string;
  label: string;
  href: string;
}

/** A page with a navigation between its sections: a column on wide screens, and a row that scrolls on phones. */
export function SettingsLayout(props: { title: string; sections: readonly Section[]; current: string; children: JSX.Element }) {
  let nav!: HTMLElement;
  usePageTitle(() => [props.sections.find(({ id }) => id === props.current)?.label, props.title].filter(Boolean).join(" · "));
  createEffect(() => {
    const link = nav.children[props.sections.findIndex(({ id }) => id === props.current)];
    if (link instanceof HTMLElement) nav.scrollLeft = link.offsetLeft - (nav.clientWidth - link.offsetWidth) / 2;
  });
  return (
    <main class="page">
      <header class="page-head">
        <h1>{props.title}</h1>
      </header>
      <div class="sections">
        <nav ref={nav} class="section-nav" aria-label={props.title}>
          <For each={props.sections}>
            {(section) => (
              <a href={section.href} aria-current={section.id === props.current ? "page" : undefined}>
                {section.label}
              </a>
            )}
          </For>
        </nav>
        <div class="section-body">{props.children}</div>
      </div>
    </main>
  );
}

/** A card with a heading, which is also its accessible name. */
export function Card(props: { title: string; hint?: JSX.Element; actions?: JSX.Element; destructive?: boolean; children?: JSX.Element }) {
  const id = createUniqueId();
  return (
    <section class="card box" classList={{ "is-destructive": props.destructive }} aria-labelledby={id}>
      <header class="box-head">
        <div>
          <h2 id={id}>{props.title}</h2>
          <p class="muted">{props.hint}</p>
        </div>
        <div class="actions">{props.actions}</div>
      </header>
      {props.children}
    </section>
  );
}

export type Tone = "info" | "success" | "warning" | "danger";

/** A highlighted message. Screen readers announce the tone `danger` at once. */
export function Notice(props: { tone?: Tone; action?: JSX.Element; children: JSX.Element }) {
  return (
    <div class="callout" data-tone={props.tone ?? "info"} role={props.tone === "danger" ? "alert" : "status"}>
      <p>{props.children}</p>
      {props.action}
    </div>
  );
}

export function Tag(props: { tone?: Tone; children: JSX.Element }) {
  return (
    <span class="tag" data-tone={props.tone ?? "info"}>
      {props.children}
    </span>
  );
}

/** Shows a name that a user chose, without letting it change the direction of the surrounding text. */
export function Name(props: { children: string }) {
  return <Show when={props.children}>{(name) => <bdi>{plainName(name())}</bdi>}</Show>;
}
