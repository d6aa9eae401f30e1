import { For } from "solid-js";

/** Renders text, displaying the parts between backticks as code. */
export function Prose(props: { text: string }) {
  return <For each={props.text.split("`")}>{(part, at) => (at() % 2 === 1 ? <code>{part}</code> : part)}</For>;
}
