// The events of a team in the current month, and its limits.

import { Usage } from "../admin/usage";
import type { QuotaDocument, TeamUsage } from "../api/generated";
import { Card, Notice } from "../kit/layout";
import { createLoad, Loaded } from "../kit/load";
import { formatShare, formatValue } from "../model/format";
import { paths } from "../model/routes";
import { Limits } from "../site/settings/limits";
import { usageText } from "../site/settings/text/history";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { teamText } from "./text";
import "../style/figures.css";

const text = teamText.usage;

export default function TeamUsagePage(props: { id: number; isOwner: boolean }) {
  const client = useClient();
  const usage = createLoad((signal) => client.request<TeamUsage>("GET", `/api/v1/teams/${props.id}/usage`, { signal }));
  const quota = createLoad((signal) => client.request<QuotaDocument>("GET", `/api/v1/teams/${props.id}/quota`, { signal }));
  return (
    <>
      <Show when={usage.value()?.suspended}>
        <Notice tone="danger">{text.suspended}</Notice>
      </Show>
      <Card title={text.title} hint={text.hint}>
        <Loaded load={usage}>
          {(used) => (
            <>
              <dl class="figures">
                <div>
                  <dt>{usageText.events}</dt>
                  <dd data-testid="usage-events">{formatValue(used().events)}</dd>
                </div>
              </dl>
              <Show when={used().events_per_month}>
                {(limit) => (
                  <div>
                    <progress aria-label={usageText.limits.events_per_month} value={used().events} max={limit()} />
                    <p class="control-hint">{usageText.share(formatShare(used().events, limit()), formatValue(limit()))}</p>
                  </div>
                )}
              </Show>
              <Show when={used().teams > 1}>
                <p class="muted">{text.shared(used().teams)}</p>
              </Show>
            </>
          )}
        </Loaded>
      </Card>
      <Show when={props.isOwner}>
        <Usage team={props.id} />
      </Show>
      <Limits
        quota={quota}
        labels={{ ...usageText.limits, ...text.limits }}
        hint={usageText.limitsHint}
        editPath={paths.teamQuota(props.id)}
      />
    </>
  );
}
