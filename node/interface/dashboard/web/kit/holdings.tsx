// Confirms the removal of a member or the transfer of a site, and lists the access that it ends.

import { createSignal, For, type JSX } from "solid-js";
import type { Holding, HoldingKind, HoldingList, MemberRole } from "../api/generated";
import { hasStatus } from "../api/http";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { Checkbox } from "./checkbox";
import { FormDialog } from "./confirm";
import { holdingsText as text } from "./holdings_text";
import { Name, Tag } from "./layout";
import { createLoad, Loaded } from "./load";
import "../style/holdings.css";

const kinds = Object.keys(text.kinds) as HoldingKind[];
const optionalKinds: HoldingKind[] = ["role", "link", "report", "alert"];

interface HoldingsDialogProps {
  title: string;
  submit: string;
  /** The API path of the list. */
  path: string;
  /** The team that receives the site. */
  team?: number;
  /** The field that distinguishes the rows: a removal concerns one person, and a transfer concerns one site. */
  detail: "site" | "person";
  /** Hides the choices to keep access. */
  isFixed?: boolean;
  onSubmit: (keep: HoldingKind[]) => Promise<unknown>;
  onClose: () => void;
  children: JSX.Element;
}

export function HoldingsDialog(props: HoldingsDialogProps) {
  const client = useClient();
  const [keep, setKeep] = createSignal<HoldingKind[]>([]);
  // One choice can affect other kinds, so the node computes the list for each set of choices. Older nodes have no such list.
  const load = createLoad(
    (signal): Promise<Partial<HoldingList>> =>
      client
        .request<HoldingList>("GET", props.path, { query: { team: props.team, keep: keep().join() }, signal })
        .catch((error) => (hasStatus(error, 404) ? {} : Promise.reject(error))),
  );
  const ofKind = (kind: HoldingKind): Holding[] => load.value()?.holdings?.filter((holding) => holding.kind === kind) ?? [];
  const hasChoice = (kind: HoldingKind): boolean =>
    !props.isFixed && optionalKinds.includes(kind) && (keep().includes(kind) || load.isLoading() || ofKind(kind).some(({ ends }) => ends));
  const choose = (kind: HoldingKind, isKept: boolean): void =>
    void setKeep(isKept ? [...keep(), kind] : keep().filter((other) => other !== kind));
  return (
    <FormDialog
      title={props.title}
      submit={props.submit}
      destructive
      disabled={load.isLoading() || !!load.error()}
      onSubmit={() => props.onSubmit(keep())}
      onClose={props.onClose}
    >
      {props.children}
      <Loaded load={load}>
        {(list) => (
          <For each={kinds.filter((kind) => ofKind(kind).length > 0)} fallback={list().holdings && <p class="muted">{text.none}</p>}>
            {(kind) => (
              <fieldset class="holdings" aria-label={text.kinds[kind].title}>
                <div class="holdings-head">
                  <h3>{text.kinds[kind].title}</h3>
                  <Show when={hasChoice(kind)}>
                    <Checkbox label={text.keep} checked={keep().includes(kind)} onChange={(isKept) => choose(kind, isKept)} />
                  </Show>
                </div>
                <ul>
                  <For each={ofKind(kind)}>{(holding) => <Row holding={holding} detail={holding[props.detail]} />}</For>
                </ul>
                <p class="control-hint">{text.kinds[kind].hint}</p>
              </fieldset>
            )}
          </For>
        )}
      </Loaded>
    </FormDialog>
  );
}

function Row(props: { holding: Holding; detail: string }) {
  const { kind, name, id, ends } = props.holding;
  const role = (kind === "role" || kind === "team_role") && appText.roles[name as MemberRole];
  return (
    <li>
      <span>
        <Name>{role || name || `#${id}`}</Name>{" "}
        <span class="muted">
          · <Name>{props.detail}</Name>
        </span>
      </span>
      <Tag tone={ends ? "danger" : "info"}>{ends ? text.ends : text.stays}</Tag>
    </li>
  );
}
