// The dialogs behind the dashboard's actions. The settings use the same lists and forms.

import { Switch } from "solid-js";
import { paths } from "../../model/routes";
import type { Action, ActionsProps } from "../../view/actions";
import { Match, Show } from "../../view/conditional";
import { Dialog } from "../../view/dialog";
import { useClient } from "../../view/session";
import { GoalDialog } from "./goal_dialog";
import { LeaveDialog } from "./leave";
import { SharedLinks } from "./links";
import { NoteForm, NoteList } from "./notes";
import { alertKinds, NotifierForm, reportKinds } from "./notifier_form";
import { createNotifiers, NotifierList } from "./notifiers";
import { recordsText as text } from "./text";

export default function ActionDialog(props: ActionsProps & { action: Action; onClose: () => void }) {
  const client = useClient();
  return (
    <Switch>
      <Match when={props.action === "share"}>
        <Dialog title={text.links.dialog} onClose={props.onClose}>
          <div class="fields">
            <p class="muted">{text.links.hint}</p>
            <SharedLinks site={props.site} />
            <a href={paths.settings(props.site.domain, "sharing")}>{text.links.moreSharing}</a>
          </div>
        </Dialog>
      </Match>
      <Match when={props.action === "goal"}>
        <GoalDialog context={props.context} events={props.profile.events} onGoal={props.onGoal} onClose={props.onClose} />
      </Match>
      <Match when={props.action === "notes"}>
        <Dialog title={text.notes.title} onClose={props.onClose}>
          <div class="fields">
            <p class="muted">{text.notes.hint}</p>
            <NoteList notes={props.notes} timezone={props.site.timezone} />
            <Show when={client.canEdit}>
              <NoteForm notes={props.notes} day={props.day} />
            </Show>
          </div>
        </Dialog>
      </Match>
      <Match when={props.action === "alerts"}>
        <Dialog title={text.alerts.dialog} onClose={props.onClose}>
          <Notifiers {...props} />
        </Dialog>
      </Match>
      <Match when={props.action === "leave"}>
        <LeaveDialog site={props.site} onClose={props.onClose} />
      </Match>
    </Switch>
  );
}

function Notifiers(props: ActionsProps) {
  const alerts = createNotifiers(() => props.site.domain, "alerts");
  const reports = createNotifiers(() => props.site.domain, "reports");
  return (
    <div class="fields">
      <NotifierList site={props.site} records={alerts} empty={text.alerts.hint} />
      <Show when={reports.list().length > 0}>
        <NotifierList site={props.site} records={reports} empty="" />
      </Show>
      <NotifierForm
        kinds={useClient().has("mail") ? [...alertKinds, ...reportKinds] : alertKinds}
        context={props.context}
        features={props.features}
        onAlert={alerts.save}
        onReport={reports.save}
      />
    </div>
  );
}
