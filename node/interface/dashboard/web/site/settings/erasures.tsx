// Erases a person from a site, and shows the progress of its erasures.

import { createMemo, createSignal, Index } from "solid-js";
import { sitePath } from "../../api/client";
import type { ErasureDocument, ErasureList } from "../../api/generated";
import { merchantMessage } from "../../api/http";
import type { Site } from "../../api/types";
import { Confirm } from "../../kit/confirm";
import { Field, Select } from "../../kit/fields";
import { Card, Tag } from "../../kit/layout";
import { createLoad, Loaded } from "../../kit/load";
import { Item } from "../../kit/paged";
import { erasureProgress, isFinished } from "../../model/erasure";
import { formatDateTime } from "../../model/times";
import { Show } from "../../view/conditional";
import { Prose } from "../../view/prose";
import { useClient } from "../../view/session";
import { pollWhile } from "../polling";
import { privacyText } from "./text/privacy";

const text = privacyText.erasure;
const kindOptions = (["user", "visitor"] as const).map((value) => ({ value, label: text.kinds[value] }));

export function Erasures(props: { site: Site }) {
  const client = useClient();
  const domain = createMemo(() => props.site.domain);
  const [kind, setKind] = createSignal<"user" | "visitor">("user");
  /** `null` while the dialog is closed. */
  const [id, setId] = createSignal<string | null>(null);
  const erasures = createLoad(async (signal) => {
    const own = domain();
    const { erasures } = await client.request<ErasureList>("GET", "/api/v1/erasures", { signal });
    return erasures.filter(({ site, what }) => site === own && what !== "site");
  });
  pollWhile(erasures, () => erasures.value()?.some((erasure) => !isFinished(erasure)) ?? false);
  const erase = async (): Promise<void> => {
    await client.request("POST", `${sitePath(domain())}/erasures`, { body: { [kind()]: id()?.trim() } });
    erasures.reload();
  };
  return (
    <Card
      title={text.title}
      hint={text.hint}
      actions={
        <button type="button" class="destructive" onClick={() => setId("")}>
          {text.title}
        </button>
      }
    >
      <Loaded load={erasures}>
        {(all) => (
          <Show when={all().length > 0} fallback={<p class="placeholder">{text.none}</p>}>
            <ul class="items">
              <Index each={all()}>{(erasure) => <Erasure erasure={erasure()} />}</Index>
            </ul>
          </Show>
        )}
      </Loaded>
      <Show when={id() !== null}>
        <Confirm title={text.title} confirm={text.confirm} onConfirm={erase} onClose={() => setId(null)}>
          <Select label={text.kind} value={kind()} options={kindOptions} onChange={setKind} />
          <Field
            label={text.id}
            hint={<Prose text={text.idHints[kind()]} />}
            value={id() ?? ""}
            onInput={setId}
            autocomplete="off"
            autocapitalize="none"
            spellcheck={false}
            required
          />
          <p>{text.warning}</p>
        </Confirm>
      </Show>
    </Card>
  );
}

function Erasure(props: { erasure: ErasureDocument }) {
  const state = () => props.erasure.state;
  return (
    <Item
      title={
        <>
          {text.subject(props.erasure.what === "user", formatDateTime(props.erasure.asked))}{" "}
          <span role="status">
            <Tag tone={state() === "done" ? "success" : state() === "refused" ? "danger" : "info"}>{text.states[state()]}</Tag>
          </span>
        </>
      }
      detail={
        <>
          <Show when={!isFinished(props.erasure)}>
            <progress aria-label={text.progress} value={erasureProgress(props.erasure)} />
            <p>{text.running}</p>
          </Show>
          <Show when={state() === "done"}>{text.copies}</Show>
          <Show when={props.erasure.reason}>
            <p lang="en">{merchantMessage(props.erasure.reason ?? "")}</p>
          </Show>
        </>
      }
    />
  );
}
