// The Share button and the menu of the dashboard's other actions. Their dialogs are downloaded on demand.

import { createSignal, For } from "solid-js";
import type { Site } from "../api/types";
import { lazyPage } from "../app/lazy";
import { createPopup } from "../app/popup";
import type { Day } from "../model/dates";
import type { SiteFeatures } from "../model/metrics";
import { canLeave } from "../model/site_access";
import { text } from "../text";
import { Show } from "./conditional";
import { Icon } from "./icon";
import type { QueryContext } from "./query_context";
import type { Records } from "./records";
import { useClient } from "./session";
import type { SiteProfile } from "./site_profile";

const ActionDialog = lazyPage(() => import("../site/records/dialogs"));

export type Action = "share" | "goal" | "notes" | "alerts" | "leave";

export interface ActionsProps {
  site: Site;
  context: QueryContext;
  features: SiteFeatures;
  profile: SiteProfile;
  notes: Records<"annotations">;
  /** The last day of the chart, which is the default for a new note. */
  day: Day;
  onGoal: (goal: object) => Promise<void>;
}

export function Actions(props: ActionsProps) {
  const client = useClient();
  const menu = createPopup();
  const [opened, setOpened] = createSignal<Action | null>(null);
  const inMenu = (): Action[] =>
    (
      [
        ["goal", client.canEdit],
        ["notes", client.canEdit || props.notes.list().length > 0],
        ["alerts", client.canEdit && client.has("forecast")],
        // Editors and owners find this action in the settings.
        ["leave", !client.canEdit && canLeave(client, props.site)],
      ] as const
    ).flatMap(([action, isAllowed]) => (isAllowed ? [action] : []));
  return (
    <div class="top-actions">
      <Show when={client.canEdit}>
        <button type="button" class="with-icon" data-testid="share" onClick={() => setOpened("share")}>
          <Icon name="share" />
          <span>{text.actions.share}</span>
        </button>
      </Show>
      <Show when={inMenu().length > 0}>
        <div ref={menu.attach}>
          <button
            type="button"
            class="with-icon"
            aria-label={text.actions.menu}
            title={text.actions.menu}
            aria-expanded={menu.isOpen()}
            data-testid="actions"
            onClick={menu.toggle}
          >
            <Icon name="more" />
          </button>
          <Show when={menu.isOpen()}>
            <div class="popup">
              <For each={inMenu()}>
                {(action) => (
                  <button
                    type="button"
                    class="popup-row"
                    data-testid={"action-" + action}
                    onClick={() => {
                      menu.close();
                      setOpened(action);
                    }}
                  >
                    {text.actions[action]}
                  </button>
                )}
              </For>
            </div>
          </Show>
        </div>
      </Show>
      <Show when={opened()} keyed>
        {(action) => <ActionDialog {...props} action={action} onClose={() => setOpened(null)} />}
      </Show>
    </div>
  );
}
