// The notice for a retention that was set before it covered visits, and the owner's consent to delete them.

import { type Accessor, createMemo } from "solid-js";
import { sitePath } from "../../api/client";
import type { QuotaDocument } from "../../api/generated";
import type { Site } from "../../api/types";
import { ConfirmButton } from "../../kit/confirm";
import { Notice } from "../../kit/layout";
import { createLoad } from "../../kit/load";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import type { SectionProps } from "./section";
import { privacyText } from "./text/privacy";

const text = privacyText.keptVisits;

/** Returns an accessor that is true while the site keeps visits that are older than its retention. */
export function createKeepsVisits(site: Accessor<Site>): Accessor<boolean> {
  const client = useClient();
  const path = createMemo(() => (site().keep_visits && site().archive_days > 0 ? `${sitePath(site().domain)}/quota` : null));
  const quota = createLoad(async (signal) => {
    const current = path();
    return current ? client.request<QuotaDocument>("GET", current, { signal }) : null;
  });
  // The retention of a quota always deletes visits, so the setting matters only if the site's own retention is shorter.
  return () => path() !== null && !quota.isLoading() && site().archive_days < (quota.value()?.limits.retention_days || Infinity);
}

export function KeptVisits(props: SectionProps) {
  const client = useClient();
  return (
    <>
      <Notice tone="warning">{text.notice}</Notice>
      <Show when={client.rights.canControl}>
        <div class="actions">
          <ConfirmButton
            button={text.button}
            title={text.confirmTitle(props.site.archive_days)}
            confirm={text.confirm}
            onConfirm={() => props.save({ keep_visits: false })}
          >
            <p>{text.warning}</p>
          </ConfirmButton>
        </div>
      </Show>
    </>
  );
}
