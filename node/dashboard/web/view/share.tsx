// The dialog that creates and revokes shared links to a site's dashboard.

import { createSignal, For } from "solid-js";
import type { SharedLink } from "../api/types";
import { days } from "../model/format";
import { text } from "../text";
import { createAttempt } from "./attempt";
import { Show } from "./conditional";
import { Dialog } from "./dialog";
import { Entries } from "./entries";
import { createRecords } from "./records";
import { Snippet } from "./snippet";

const expiryChoices = [7, 30, 90, 365];

export function Share(props: { domain: string }) {
  const [isOpen, setOpen] = createSignal(false);
  return (
    <>
      <button type="button" class="quiet" data-testid="share" onClick={() => setOpen(true)}>
        {text.share.open}
      </button>
      <Show when={isOpen()}>
        <Dialog title={text.share.title} onClose={() => setOpen(false)}>
          <Links domain={props.domain} />
        </Dialog>
      </Show>
    </>
  );
}

function Links(props: { domain: string }) {
  const links = createRecords(() => props.domain, "links");
  const { attempt, ErrorMessage } = createAttempt();
  const [name, setName] = createSignal("");
  const [expiryDays, setExpiryDays] = createSignal(0);
  const [created, setCreated] = createSignal<SharedLink | null>(null);
  const create = async (): Promise<void> => {
    setCreated(await links.save({ name: name().trim(), ...(expiryDays() > 0 && { expires_days: expiryDays() }) }));
    setName("");
  };
  const revoke = async (link: SharedLink): Promise<void> => {
    await links.remove(link.id);
    if (created()?.id === link.id) setCreated(null);
  };
  return (
    <form
      class="form"
      onSubmit={(event) => {
        event.preventDefault();
        void attempt(create);
      }}
    >
      <p class="muted">{text.share.hint}</p>
      <Entries
        label={text.share.title}
        each={links.list()}
        remove={(link) => text.share.revoke(link.name)}
        onRemove={(link) => void attempt(() => revoke(link))}
      >
        {(link) => (
          <>
            <span>{link.name}</span>
            <span class="muted">{expiryLabel(link)}</span>
          </>
        )}
      </Entries>
      <Show when={created()?.url}>
        {(url) => (
          <div role="status">
            <p class="hint">{text.share.made}</p>
            <Snippet text={url()} />
          </div>
        )}
      </Show>
      <div class="pair">
        <label>
          <span>{text.share.name}</span>
          <input required autofocus autocomplete="off" value={name()} onInput={(event) => setName(event.currentTarget.value)} />
        </label>
        <label>
          <span>{text.share.end}</span>
          <select onChange={(event) => setExpiryDays(Number(event.currentTarget.value))}>
            <option value="0">{text.share.never}</option>
            <For each={expiryChoices}>{(days) => <option value={days}>{text.share.inDays(days)}</option>}</For>
          </select>
        </label>
      </div>
      <ErrorMessage />
      <div class="row">
        <button type="submit" class="primary" disabled={!name().trim()}>
          {text.share.make}
        </button>
      </div>
    </form>
  );
}

function expiryLabel({ expires }: SharedLink): string {
  if (!expires) return "";
  const day = expires.slice(0, 10);
  return (Date.parse(expires) <= Date.now() ? text.share.ended : text.share.until)(days({ from: day, to: day }));
}
