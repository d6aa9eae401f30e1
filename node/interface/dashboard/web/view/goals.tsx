// The panel for goals and event properties. If the site has no goal, it suggests events to create one from.

import { createMemo, createSignal, For } from "solid-js";
import { propertyDimension, propertyKey } from "../model/dimensions";
import { shows } from "../model/guest_scope";
import type { Tab } from "../model/panels";
import { text } from "../text";
import { createAttempt } from "./attempt";
import { Show } from "./conditional";
import { Dialog } from "./dialog";
import { Panel } from "./panel";
import type { PanelProps } from "./query_context";
import { useClient } from "./session";
import type { SiteProfile } from "./site_profile";

const suggestionsMax = 5;

export interface GoalsProps extends PanelProps {
  site: SiteProfile;
  onGoal: (goal: object) => Promise<void>;
}

export function Goals(props: GoalsProps & { isWide: boolean }) {
  const client = useClient();
  const [enteredDimensions, setEnteredDimensions] = createSignal<string[]>([]);
  const [isNaming, setNaming] = createSignal(false);
  const tabs = createMemo((): Tab[] => {
    const filtered = props.filters.map((filter) => propertyKey(filter.dimension)).filter((key) => key !== null);
    const dimensions = new Set([...[...props.site.propertyKeys, ...filtered].map(propertyDimension), ...enteredDimensions()]);
    return [{ dimension: "event:goal" }, ...[...dimensions].map((dimension) => ({ dimension, isInMenu: true }))];
  });
  return (
    <>
      <Panel
        {...props}
        name="goals"
        label={shows(client.guestScope, "goals") ? text.panels.goals : text.panels.properties}
        tabs={tabs()}
        menu={text.panels.properties}
        whenEmpty={(dimension) =>
          dimension === "event:goal" && props.site.goals.length === 0 && client.canEdit ? <NoGoal {...props} /> : null
        }
        onOther={client.guestScope ? undefined : () => setNaming(true)}
        forcedDimension={enteredDimensions().at(-1) ?? null}
      />
      <Show when={isNaming()}>
        <Dialog title={text.filter.propertyName} onClose={() => setNaming(false)}>
          <PropertyForm
            onName={(key) => {
              setEnteredDimensions((dimensions) => [...dimensions, propertyDimension(key)]);
              setNaming(false);
            }}
          />
        </Dialog>
      </Show>
    </>
  );
}

function PropertyForm(props: { onName: (key: string) => void }) {
  const [key, setKey] = createSignal("");
  return (
    <form
      class="form"
      onSubmit={(event) => {
        event.preventDefault();
        if (key().trim()) props.onName(key().trim());
      }}
    >
      <label>
        <span>{text.panels.propertiesHint}</span>
        <input autofocus spellcheck={false} autocomplete="off" value={key()} onInput={(event) => setKey(event.currentTarget.value)} />
      </label>
      <div class="row">
        <button type="submit" class="primary" disabled={!key().trim()}>
          {text.filter.apply}
        </button>
      </div>
    </form>
  );
}

function NoGoal(props: GoalsProps) {
  const { attempt, ErrorMessage } = createAttempt();
  const hint = (): string => {
    if (props.features.hasOrderGoal) return text.panels.ordersHint;
    return props.site.sales[0] ? text.panels.salesHint(props.site.sales[0]) : text.panels.goalsHint;
  };
  const suggestions = (): string[] => [...new Set([...props.site.sales, ...props.site.events])].slice(0, suggestionsMax);
  return (
    <div class="note" data-testid="no-goal">
      <p class="muted">{hint()}</p>
      <div class="row">
        <For each={suggestions()}>
          {(event) => (
            <button type="button" onClick={() => void attempt(() => props.onGoal({ name: event, event }))}>
              {text.panels.makeGoal(event)}
            </button>
          )}
        </For>
      </div>
      <ErrorMessage />
    </div>
  );
}
