// The funnels page. It shows the steps in the URL, or else a saved funnel, or else the suggested one.

import { createMemo, createSignal, Switch } from "solid-js";
import { url } from "../../app/router";
import { ConfirmButton, FormDialog } from "../../kit/confirm";
import { Field } from "../../kit/fields";
import { text } from "../../text";
import { Match, Show } from "../../view/conditional";
import type { ReportProps } from "../../view/dashboard_state";
import { createRecords } from "../../view/records";
import { useClient } from "../../view/session";
import { Choice, DimensionChoice, IntervalChoice, trendInterval } from "../controls";
import { dimensionOption, option, setOptions } from "../options";
import { Card, Result, rowsMax } from "../parts";
import { createAnalysis } from "../request";
import { FunnelBars, FunnelBreakdown, FunnelTrend } from "./charts";
import { FunnelEditor } from "./editor";
import { type Definition, readDefinition, writeDefinition } from "./steps";
import { funnelsText } from "./text";
import "./funnels.css";

const nameCharactersMax = 100;

export default function FunnelsPage(props: ReportProps) {
  const client = useClient();
  // A guest gets only the saved funnels, without a breakdown or a trend.
  const isLimited = !!client.guestScope;
  const funnels = createRecords(() => props.site.domain, "funnels");
  const [editing, setEditing] = createSignal<"new" | "current" | null>(null);
  const [name, setName] = createSignal<string | null>(null);

  const isListed = (): boolean => funnels.isLoaded() || funnels.error() !== null;
  const custom = createMemo(() => (isLimited ? null : readDefinition(url().searchParams)));
  const selected = (): string => option("funnel") ?? (custom() ? "" : String(funnels.list()[0]?.id ?? "suggested"));
  const find = (id: string) => funnels.list().find((funnel) => String(funnel.id) === id);
  const saved = () => find(selected());
  // The suggestion ignores the filters, so that a segment without buyers still shows where it drops out.
  const suggestion = createAnalysis(
    "funnel/suggestion",
    props.state,
    () => (!isLimited && isListed() && selected() === "suggested" ? { filters: [] } : null),
    { isCompared: false },
  );
  const definition = createMemo((): Definition | null => {
    const source: Partial<Definition> = custom() ?? saved() ?? suggestion.response() ?? {};
    const { steps = [], within_seconds = null, consecutive = false } = source;
    return steps.length > 0 ? { steps, within_seconds, consecutive } : null;
  });
  const dimension = (): string => dimensionOption("visit:device");
  const funnel = createAnalysis("funnel", props.state, () => {
    const chosen = definition();
    if (isLimited) return chosen;
    return chosen && { ...chosen, dimension: dimension(), interval: trendInterval(props), limit: rowsMax };
  });

  const open = (id: string | number | null, changed: Definition | null = null): void =>
    setOptions({ funnel: id, ...writeDefinition(changed) });
  const save = async (): Promise<void> => open((await funnels.save({ name: name()?.trim(), ...definition() }, saved()?.id)).id);
  const menuName = (id: string): string => {
    if (id === "") return saved() ? funnelsText.changed(saved()!.name) : funnelsText.unsaved;
    return id === "suggested" ? funnelsText.suggested : (find(id)?.name ?? text.segment.unknown(id));
  };
  const controls = (
    <>
      <Choice
        label={funnelsText.funnel}
        isLabelHidden
        value={custom() ? "" : selected()}
        values={[...funnels.list().map(({ id }) => String(id)), ...(isLimited ? [] : ["suggested"])]}
        name={menuName}
        onChange={open}
      />
      <Show when={definition() && !isLimited}>
        <button type="button" onClick={() => setEditing("current")}>
          {funnelsText.edit}
        </button>
      </Show>
      <Show when={client.canEdit && definition()}>
        <button type="button" classList={{ primary: !!custom() }} onClick={() => setName(saved()?.name ?? "")}>
          {saved() && !custom() ? funnelsText.rename : text.app.save}
        </button>
      </Show>
      <Show when={client.canEdit && saved()}>
        {(record) => (
          <ConfirmButton
            button={text.segment.delete}
            title={funnelsText.deleteTitle}
            confirm={text.segment.delete}
            onConfirm={() => funnels.remove(record().id).then(() => open(null))}
          >
            <p>{funnelsText.deleteHint}</p>
          </ConfirmButton>
        )}
      </Show>
      <Show when={!isLimited}>
        <button type="button" onClick={() => setEditing("new")}>
          {funnelsText.create}
        </button>
      </Show>
    </>
  );
  return (
    <>
      <Card
        title={funnelsText.title}
        controls={(!isLimited || funnels.list().length > 0) && controls}
        download={definition() ? funnel.download : undefined}
      >
        <Switch fallback={<p class="note muted">{funnels.error() ?? funnelsText.gone}</p>}>
          <Match when={definition()}>
            <Result
              page={props}
              of={funnel}
              empty={({ steps }) => !steps[0]?.visitors && (isLimited ? text.guests.tooFew : funnelsText.empty)}
            >
              {FunnelBars}
            </Result>
          </Match>
          <Match when={isLimited && isListed()}>
            <p class="note muted">{funnels.error() ?? (funnels.list().length > 0 ? funnelsText.gone : funnelsText.noneSaved)}</p>
          </Match>
          <Match when={!isListed() || selected() === "suggested"}>
            <Result page={props} of={suggestion}>
              {() => <p class="note muted">{funnelsText.noSuggestion}</p>}
            </Result>
          </Match>
        </Switch>
      </Card>
      {/* The menu stays available after an error, which the dimension may have caused. */}
      <Show when={!isLimited && (funnel.error() ? option("by") : funnel.response()?.steps[0]?.visitors)}>
        <Card
          title={funnelsText.breakdown}
          controls={<DimensionChoice value={dimension()} propertyKeys={props.state.profile().propertyKeys} />}
        >
          <Result page={props} of={funnel}>
            {FunnelBreakdown}
          </Result>
        </Card>
        <Show when={!funnel.error()}>
          <Card title={text.metrics.overTime(funnelsText.completed)} controls={<IntervalChoice {...props} />}>
            <Result page={props} of={funnel}>
              {FunnelTrend}
            </Result>
          </Card>
        </Show>
      </Show>
      <Show when={editing()} keyed>
        {(mode) => (
          <FunnelEditor
            definition={mode === "new" ? null : definition()}
            state={props.state}
            onApply={(changed) => open(mode === "new" ? null : (saved()?.id ?? null), changed)}
            onClose={() => setEditing(null)}
          />
        )}
      </Show>
      <Show when={name() !== null}>
        <FormDialog
          title={funnelsText.saveTitle}
          submit={text.app.save}
          disabled={!name()?.trim()}
          onSubmit={save}
          onClose={() => setName(null)}
        >
          <Field label={text.segment.label} value={name() ?? ""} onInput={setName} maxlength={nameCharactersMax} autofocus />
        </FormDialog>
      </Show>
    </>
  );
}
