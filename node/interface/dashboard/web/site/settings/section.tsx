// The parts that the sections of the settings share.

import { createEffect, createMemo, createSignal, type JSX, type Setter } from "solid-js";
import type { SitePatch } from "../../api/generated";
import type { Site } from "../../api/types";
import { TextArea, Toggle } from "../../kit/fields";
import { Form } from "../../kit/form";
import { splitList } from "../../model/lists";
import { appText } from "../../text/app";
import { Show } from "../../view/conditional";
import { Prose } from "../../view/prose";
import { sectionsText } from "./text/sections";

export interface SectionProps {
  site: Site;
  /** Changes the site, and returns it as it is stored. */
  save: (patch: SitePatch) => Promise<Site>;
  /** Reports a site that has changed in another way. */
  onSite: (site: Site) => void;
}

type FieldsOf<Value> = { [Name in keyof SitePatch]-?: NonNullable<SitePatch[Name]> extends Value ? Name : never }[keyof SitePatch];

export interface SettingText {
  label: string;
  hint: string;
}

/** Returns a signal for an input that follows the stored value whenever that changes. Saving another setting keeps the input. */
export function createDraft(stored: () => string): [() => string, Setter<string>] {
  const value = createMemo(stored);
  const [draft, setDraft] = createSignal(value());
  createEffect(() => setDraft(value()));
  return [draft, setDraft];
}

/** A switch that saves at once. */
export function SwitchSetting(props: SectionProps & { name: FieldsOf<boolean>; text: SettingText }) {
  return (
    <Toggle
      label={props.text.label}
      hint={<Prose text={props.text.hint} />}
      checked={props.site[props.name] ?? false}
      onChange={(checked) => props.save({ [props.name]: checked })}
    />
  );
}

/** Edits a list with one entry per line. `actions` receives a function that adds an entry. */
export function ListSetting(
  props: SectionProps & {
    name: FieldsOf<string[]>;
    text: SettingText;
    example: string;
    /** Shows the list without letting the caller change it. */
    isForOwners?: boolean;
    actions?: (add: (entry: string) => void) => JSX.Element;
  },
) {
  const stored = (): string => (props.site[props.name] ?? []).join("\n");
  const [draft, setDraft] = createDraft(stored);
  // A page pattern may contain commas.
  const entries = (): string[] => splitList(draft(), props.name !== "excluded_paths");
  const save = async (): Promise<void> => {
    const site = await props.save({ [props.name]: entries() });
    setDraft((site[props.name] ?? []).join("\n"));
  };
  const field = (
    <TextArea
      label={props.text.label}
      hint={
        <>
          <Prose text={props.text.hint} /> {props.isForOwners ? sectionsText.forOwners : sectionsText.onePerLine}
        </>
      }
      rows={Math.min(10, Math.max(2, draft().split("\n").length))}
      placeholder={props.isForOwners ? "" : sectionsText.example(props.example)}
      readonly={props.isForOwners ?? false}
      spellcheck={false}
      autocapitalize="none"
      data-unchanged={draft() === stored()}
      value={draft()}
      onInput={setDraft}
    />
  );
  return (
    <Show when={!props.isForOwners} fallback={field}>
      <Form
        submit={appText.save}
        done={appText.saved}
        onSubmit={save}
        actions={props.actions?.((entry) => setDraft([...new Set([...entries(), entry])].join("\n")))}
      >
        {field}
      </Form>
    </Show>
  );
}
