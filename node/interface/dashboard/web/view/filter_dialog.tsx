// The dialog that creates or edits a filter. It suggests values that match the current period and the other filters.

import { createMemo, createSignal, For } from "solid-js";
import type { Query } from "../api/types";
import { dimensionLabel, propertyDimension, propertyKey, remainder, valueLabel } from "../model/dimensions";
import { type Filter, isText, type Operator, operatorsOf, toApi, toVisitFilters } from "../model/filters";
import { formatShort } from "../model/format";
import { panels } from "../model/panels";
import { text } from "../text";
import { Show } from "./conditional";
import { Dialog } from "./dialog";
import { Progress } from "./progress";
import type { QueryContext } from "./query_context";
import { createReport } from "./report";
import { useClient } from "./session";

const valuesListedMax = 50;
const valuesSearchedMax = 1_000;
const otherProperty = "other";
const panelNames = Object.keys(panels) as (keyof typeof panels)[];
const fixedGroups = [
  ...panelNames.map((name) => ({ label: text.panels[name], dimensions: panels[name].map((tab) => tab.dimension) })),
  { label: text.app.nav.audience, dimensions: ["visit:visitor_type", "visit:number", "visit:first_source"] },
  { label: text.app.nav.content, dimensions: ["event:title", "event:search_term"] },
  { label: text.panels.products, dimensions: ["item:name", "item:category", "item:variant", "item:id"] },
  { label: text.panels.goals, dimensions: ["event:goal", "event:name"] },
];

export function FilterDialog(props: {
  /** `null` creates a new filter. */
  filter: Filter | null;
  context: QueryContext;
  /** The other active filters. */
  others: Filter[];
  propertyKeys: string[];
  canFilter?: (dimension: string) => boolean;
  onClose: () => void;
  /** Called with `null` to remove the filter. */
  onApply: (filter: Filter | null) => void;
}) {
  // A guest can filter only by one exact value.
  const isLimited = !!useClient().guestScope;
  const canFilter = (dimension: string): boolean => props.canFilter?.(dimension) ?? true;
  const offered = fixedGroups
    .map((group) => ({ ...group, dimensions: group.dimensions.filter(canFilter) }))
    .filter((group) => group.dimensions.length > 0);
  const [dimension, setDimension] = createSignal(
    props.filter?.dimension ?? offered[0]?.dimensions[0] ?? propertyDimension(props.propertyKeys[0] ?? ""),
  );
  const [operator, setOperator] = createSignal<Operator>(props.filter?.operator ?? "is");
  const [values, setValues] = createSignal(props.filter?.values ?? []);
  const [typed, setTyped] = createSignal(props.filter && isText(props.filter.operator) ? (props.filter.values[0] ?? "") : "");
  const [isNaming, setNaming] = createSignal(false);

  const properties = createMemo(() => {
    const known = new Set(props.propertyKeys.map(propertyDimension));
    if (propertyKey(dimension()) !== null) known.add(dimension());
    return [...known].filter(canFilter);
  });
  const groups = createMemo(() => [
    ...offered,
    ...(isLimited && properties().length === 0 ? [] : [{ label: text.panels.properties, dimensions: properties() }]),
  ]);
  const choose = (next: string): void => {
    setNaming(next === otherProperty);
    if (next === otherProperty) return;
    setDimension(next);
    setValues([]);
    setTyped("");
    if (!operatorsOf(next).includes(operator())) setOperator("is");
  };

  const suggestions = createReport(
    (): Query | null => {
      if (isText(operator()) || isNaming()) return null;
      const search = typed().trim();
      const filters = operator().startsWith("has_") ? toVisitFilters(props.others) : props.others.map(toApi);
      if (search && !isLimited) filters.push(["contains", dimension(), [search], { case_sensitive: false }]);
      const { site_id, date_range } = props.context;
      return {
        site_id,
        date_range,
        ...(filters.length > 0 && { filters }),
        dimensions: [dimension()],
        metrics: ["visitors"],
        pagination: { limit: isLimited ? valuesSearchedMax : valuesListedMax },
      };
    },
    () => 0,
  );
  const loaded = createMemo(() =>
    (suggestions.response()?.results ?? []).map((row) => ({ value: row.dimensions[0] ?? "", visitors: row.metrics[0] ?? null })),
  );
  const rows = createMemo(() => {
    const matches = ({ value }: { value: string }): boolean =>
      [value, valueLabel(dimension(), value)].some((name) => name.toLowerCase().includes(typed().trim().toLowerCase()));
    const listed = isLimited ? loaded().filter(matches).slice(0, valuesListedMax) : loaded();
    const missing = values().filter((value) => !listed.some((row) => row.value === value));
    return [...missing.map((value) => ({ value, visitors: null })), ...listed.filter((row) => row.value !== remainder)];
  });
  const toggle = (value: string): void =>
    void setValues((values) =>
      values.includes(value) ? values.filter((other) => other !== value) : [...(isLimited ? [] : values), value],
    );
  const isTypedNew = (): boolean => !!typed().trim() && !suggestions.isLoading() && !rows().some((row) => row.value === typed().trim());

  const chosen = (): string[] => (isText(operator()) ? [typed().trim()].filter(Boolean) : values());
  const apply = (event: SubmitEvent): void => {
    event.preventDefault();
    if (chosen().length === 0) return;
    props.onApply({ operator: operator(), dimension: dimension(), values: chosen() });
    props.onClose();
  };

  return (
    <Dialog title={text.filter.title} onClose={props.onClose}>
      <form class="form" onSubmit={apply} data-testid="filter-form">
        <div class="pair">
          <label>
            <span>{text.filter.by}</span>
            <select autofocus onChange={(event) => choose(event.currentTarget.value)}>
              <For each={groups()}>
                {(group) => (
                  <optgroup label={group.label}>
                    <For each={group.dimensions}>
                      {(name) => (
                        <option value={name} selected={!isNaming() && name === dimension()}>
                          {dimensionLabel(name)}
                        </option>
                      )}
                    </For>
                    <Show when={group.label === text.panels.properties && !isLimited}>
                      <option value={otherProperty} selected={isNaming()}>
                        {text.filter.otherProperty}
                      </option>
                    </Show>
                  </optgroup>
                )}
              </For>
            </select>
          </label>
          <label>
            <span>{text.filter.condition}</span>
            <select disabled={isLimited} onChange={(event) => setOperator(event.currentTarget.value as Operator)}>
              <For each={operatorsOf(dimension())}>
                {(name) => (
                  <option value={name} selected={name === operator()}>
                    {text.filter.operators[name]}
                  </option>
                )}
              </For>
            </select>
          </label>
        </div>
        <Show when={isNaming()}>
          <label>
            <span>{text.filter.propertyName}</span>
            <input
              spellcheck={false}
              autocomplete="off"
              onChange={(event) => event.currentTarget.value.trim() && choose(propertyDimension(event.currentTarget.value.trim()))}
            />
          </label>
        </Show>
        <Show when={!isNaming()}>
          <label>
            <span>{isText(operator()) ? text.filter.text : text.filter.value}</span>
            <input
              type={isText(operator()) ? "text" : "search"}
              placeholder={isText(operator()) ? "" : text.filter.find}
              spellcheck={false}
              autocomplete="off"
              value={typed()}
              onInput={(event) => setTyped(event.currentTarget.value)}
            />
          </label>
        </Show>
        <Show when={!isText(operator()) && !isNaming()}>
          <fieldset class="choices" aria-label={text.filter.value}>
            <Progress isSlow={suggestions.isSlow()} />
            <For each={rows()}>
              {(row) => (
                <label class="choice">
                  <input
                    type={isLimited ? "radio" : "checkbox"}
                    name="value"
                    checked={values().includes(row.value)}
                    onChange={() => toggle(row.value)}
                  />
                  <span>{valueLabel(dimension(), row.value)}</span>
                  <span class="muted">{row.visitors === null ? "" : formatShort(row.visitors)}</span>
                </label>
              )}
            </For>
            <Show when={isTypedNew()}>
              <button type="button" class="quiet" onClick={() => toggle(typed().trim())}>
                {text.filter.useTyped(typed().trim())}
              </button>
            </Show>
            <Show
              when={suggestions.error()}
              fallback={
                <Show when={suggestions.response() && rows().length === 0}>
                  <p class="note muted">{text.filter.noValue}</p>
                </Show>
              }
            >
              {(message) => (
                <p class="note warning" role="alert">
                  {message()}
                </p>
              )}
            </Show>
          </fieldset>
        </Show>
        <div class="row">
          <button type="submit" class="primary" disabled={chosen().length === 0}>
            {text.filter.apply}
          </button>
          <Show when={props.filter}>
            <button
              type="button"
              onClick={() => {
                props.onApply(null);
                props.onClose();
              }}
            >
              {text.filter.remove}
            </button>
          </Show>
        </div>
      </form>
    </Dialog>
  );
}
