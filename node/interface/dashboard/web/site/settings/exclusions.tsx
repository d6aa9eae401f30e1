// The visitors, pages and referrers that a site does not count.

import { createMemo, createSignal, For } from "solid-js";
import { send } from "../../api/http";
import { Select } from "../../kit/fields";
import { ActionButton, Form } from "../../kit/form";
import { Card } from "../../kit/layout";
import { Item } from "../../kit/paged";
import { countryCodes } from "../../model/countries";
import { countryName } from "../../model/format";
import { Show } from "../../view/conditional";
import { recordsText } from "../records/text";
import { ListSetting, type SectionProps } from "./section";
import { exclusionsText as text } from "./text/tracking";

/** Returns the address from which the server sees this browser. With this header, the request counts no event. */
const ownAddress = async (): Promise<string> =>
  (await send("/api/event", { method: "POST", headers: { "X-Debug-Request": "true" }, body: "{}", credentials: "omit" })).text();

export function Exclusions(props: SectionProps) {
  return (
    <>
      <Card title={text.addresses.title} hint={text.fromNow}>
        <ListSetting
          {...props}
          name="excluded_addresses"
          text={text.addresses}
          example="192.0.2.0/24"
          actions={(add) => <ActionButton onClick={async () => add(await ownAddress())}>{text.addresses.addOwn}</ActionButton>}
        />
      </Card>
      <Countries {...props} />
      <Card title={text.pages.title}>
        <ListSetting {...props} name="excluded_paths" text={text.pages} example="/admin/**" />
      </Card>
      <Card title={text.hosts.title}>
        <ListSetting {...props} name="excluded_hosts" text={text.hosts} example={"staging." + props.site.domain} />
      </Card>
      <Card title={text.referrers.title} hint={text.referrers.hint}>
        <ListSetting {...props} name="ignored_referrers" text={text.ignored} example="pay.example.com" />
        <ListSetting {...props} name="counted_referrers" text={text.counted} example="paypal.com" />
      </Card>
    </>
  );
}

function Countries(props: SectionProps) {
  const [chosen, setChosen] = createSignal("");
  const excluded = (): string[] => props.site.excluded_countries ?? [];
  const all = countryCodes.map((value) => ({ value, label: countryName(value) })).toSorted((a, b) => a.label.localeCompare(b.label));
  const none = { value: "", label: text.countries.choose };
  const options = createMemo(() => [none, ...all.filter(({ value }) => !excluded().includes(value))]);
  let saving: Promise<unknown> = Promise.resolve();
  /** The list is saved as a whole, so each change waits for the previous one. */
  const change = (edit: (codes: string[]) => string[]): Promise<unknown> => {
    const save = () => props.save({ excluded_countries: edit(excluded()) });
    saving = saving.then(save, save);
    return saving;
  };
  const add = async (): Promise<void> => {
    const code = chosen();
    await change((codes) => [...codes, code]);
    setChosen("");
  };
  return (
    <Card title={text.countries.title} hint={text.countries.hint}>
      <Show when={excluded().length > 0}>
        <ul class="items">
          <For each={excluded()}>
            {(code) => (
              <Item title={countryName(code)}>
                <ActionButton
                  class="quiet"
                  label={recordsText.actOn(recordsText.remove, countryName(code))}
                  onClick={() => change((codes) => codes.filter((other) => other !== code))}
                >
                  {recordsText.remove}
                </ActionButton>
              </Item>
            )}
          </For>
        </ul>
      </Show>
      <Form submit={text.countries.add} onSubmit={add} disabled={!chosen()}>
        <Select label={text.countries.label} value={chosen()} options={options()} onChange={setChosen} />
      </Form>
    </Card>
  );
}
