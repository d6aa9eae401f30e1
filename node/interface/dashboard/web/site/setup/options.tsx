// The switches that add the tracker's options to the snippet.

import { For } from "solid-js";
import { sitePath } from "../../api/client";
import type { Site } from "../../api/types";
import { Toggle } from "../../kit/fields";
import { type TrackerOption, trackerOptions } from "../../model/snippets";
import { Prose } from "../../view/prose";
import { useClient } from "../../view/session";
import { setupText } from "./text";

const text = setupText.options;

export function TrackerOptions(props: { site: Site; selected: TrackerOption[]; onChange: (options: TrackerOption[]) => void }) {
  const client = useClient();
  const startsOpen = props.selected.length > 0 || location.hash === "#options";
  const isLocked = (name: TrackerOption): boolean => name === "cookie" && !props.site.client_ids && !client.canEdit;
  const change = async (name: TrackerOption, isOn: boolean): Promise<void> => {
    // Turning the option off keeps the setting, because installed snippets and apps may depend on it.
    if (name === "cookie" && isOn && client.canEdit)
      await client.request("PATCH", sitePath(props.site.domain), { body: { client_ids: true } });
    props.onChange(trackerOptions.filter((other) => (other === name ? isOn : props.selected.includes(other))));
  };
  return (
    <details open={startsOpen}>
      <summary>{text.title}</summary>
      <div class="fields">
        <p class="muted">{text.hint}</p>
        <For each={trackerOptions}>
          {(name) => (
            <Toggle
              label={text[name].label}
              hint={<Prose text={isLocked(name) ? text.forEditors : text[name].hint} />}
              checked={props.selected.includes(name)}
              disabled={isLocked(name)}
              onChange={(isOn) => change(name, isOn)}
            />
          )}
        </For>
      </div>
    </details>
  );
}
