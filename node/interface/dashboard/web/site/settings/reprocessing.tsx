// Counts a site's history again with other rules: building a new version, comparing it, switching to it, and undoing that.

import { createSignal, Switch } from "solid-js";
import { sitePath } from "../../api/client";
import type { GenerationDocument, GenerationsDocument, NewReprocess, NextGenerationDocument } from "../../api/generated";
import { ConfirmButton } from "../../kit/confirm";
import { Field, TextArea } from "../../kit/fields";
import { ActionButton, Form } from "../../kit/form";
import { Card, Notice } from "../../kit/layout";
import { Loaded } from "../../kit/load";
import { zoneChangeLabel } from "../../model/difference";
import { formatShare, formatValue } from "../../model/format";
import { plainName } from "../../model/names";
import { Match, Show } from "../../view/conditional";
import { Prose } from "../../view/prose";
import { useClient } from "../../view/session";
import { Difference } from "./difference";
import { createGenerations, isZoneChange } from "./generations";
import type { SectionProps } from "./section";
import { reprocessingText as text } from "./text/history";

type Step = "pause" | "resume" | "cancel" | "switch" | "undo" | "accept";

const exampleRules = `[bots]
are_not = "KioskBrowser"

[[channels]]
channel = "Newsletter"
source = ["*.mailer.example"]

[[pages]]
replace = '/user/\\d+'
with = "/user/:id"`;

const nameOf = ({ generation, label }: GenerationDocument): string =>
  text.version(generation + 1, label === zoneChangeLabel ? text.zoneChange : generation === 0 ? "" : plainName(label));

export function Reprocessing(props: SectionProps) {
  const client = useClient();
  const generations = createGenerations(() => props.site.domain);
  const post = async (suffix: string, body: object): Promise<void> =>
    generations.set(await client.request<GenerationsDocument>("POST", `${sitePath(props.site.domain)}/reprocess${suffix}`, { body }));
  const step = async (name: Step): Promise<void> => {
    await post("/" + name, {});
    // The rules of a version can include the time zone and other settings.
    if (name === "switch" || name === "undo") props.onSite(await client.request("GET", sitePath(props.site.domain)));
  };
  return (
    <Loaded load={generations}>
      {(all) => (
        <>
          <Card title={text.title} hint={text.hint}>
            <p data-testid="serving">{text.serving(nameOf(all().serving))}</p>
            <Switch fallback={<StartForm onStart={(request) => post("", request)} />}>
              <Match when={isZoneChange(all())}>
                <Notice>{text.changingZone}</Notice>
              </Match>
              <Match when={all().next}>{(next) => <Build next={next()} onStep={step} />}</Match>
              <Match when={all().former}>
                {(former) => <Former former={former()} isNewer={former().generation > all().serving.generation} onStep={step} />}
              </Match>
            </Switch>
          </Card>
          <Show when={!isZoneChange(all()) && (all().next ? all().next?.is_complete : all().former)}>
            <Difference domain={props.site.domain} serving={all().serving.generation} />
          </Show>
        </>
      )}
    </Loaded>
  );
}

function StartForm(props: { onStart: (request: NewReprocess) => Promise<void> }) {
  const [rules, setRules] = createSignal("");
  const [label, setLabel] = createSignal("");
  const [from, setFrom] = createSignal("");
  return (
    <Form
      submit={text.start}
      onSubmit={() => props.onStart({ rules: rules().trim() || null, label: label().trim(), from: from() || null })}
    >
      <div class="code-field">
        <TextArea
          label={text.rules}
          hint={text.rulesHint}
          rows={7}
          spellcheck={false}
          autocapitalize="none"
          value={rules()}
          onInput={setRules}
        />
      </div>
      <details>
        <summary>{text.example}</summary>
        <div class="fields">
          <pre class="wrapped">
            <code>{exampleRules}</code>
          </pre>
          <p class="control-hint">
            <Prose text={text.exampleHint} />
          </p>
        </div>
      </details>
      <div class="field-grid">
        <Field label={text.label} value={label()} onInput={setLabel} autocomplete="off" />
        <Field label={text.from} hint={text.fromHint} type="date" value={from()} onInput={setFrom} disabled={!rules().trim()} />
      </div>
    </Form>
  );
}

function Build(props: { next: NextGenerationDocument; onStep: (step: Step) => Promise<void> }) {
  const name = (): string => nameOf(props.next);
  return (
    <>
      <Show when={!props.next.is_complete} fallback={<Notice tone="success">{text.ready(name())}</Notice>}>
        <div>
          <progress aria-label={name()} value={props.next.progress} />
          <p class="control-hint">
            {(props.next.is_paused ? text.paused : text.building)(
              name(),
              formatShare(props.next.progress, 1),
              formatValue(props.next.events),
            )}
          </p>
        </div>
      </Show>
      <div class="actions">
        <Show
          when={props.next.is_complete}
          fallback={
            <ActionButton onClick={() => props.onStep(props.next.is_paused ? "resume" : "pause")}>
              {props.next.is_paused ? text.resume : text.pause}
            </ActionButton>
          }
        >
          <ActionButton class="primary" onClick={() => props.onStep("switch")}>
            {text.switch}
          </ActionButton>
        </Show>
        <ConfirmButton button={text.discard} title={text.discard} confirm={text.discard} onConfirm={() => props.onStep("cancel")}>
          <p>{text.discardHint}</p>
        </ConfirmButton>
      </div>
    </>
  );
}

/** After an undo, the version that is kept is the newer one. */
function Former(props: { former: GenerationDocument; isNewer: boolean; onStep: (step: Step) => Promise<void> }) {
  return (
    <>
      <Notice>{text.kept(nameOf(props.former))}</Notice>
      <div class="actions">
        <ActionButton onClick={() => props.onStep("undo")}>{props.isNewer ? text.switch : text.undo}</ActionButton>
        <ConfirmButton button={text.accept} title={text.accept} confirm={text.accept} onConfirm={() => props.onStep("accept")}>
          <p>{text.acceptHint(nameOf(props.former))}</p>
        </ConfirmButton>
      </div>
    </>
  );
}
