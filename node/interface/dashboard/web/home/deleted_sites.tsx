// The caller's deleted sites, which can be restored until their data is erased.

import { For } from "solid-js";
import { hasStatus, invalid } from "../api/client";
import { listDeletedSites, purgeSite, restoreSite } from "../api/deleted_sites";
import type { DeletedSiteDocument } from "../api/generated";
import { ConfirmButton } from "../kit/confirm";
import { ActionButton } from "../kit/form";
import { Card } from "../kit/layout";
import { createLoad, Loaded } from "../kit/load";
import { Item } from "../kit/paged";
import { formatDateTime } from "../model/times";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { homeText } from "./text";

const text = homeText.deleted;

export function DeletedSites(props: { onRestore: () => void }) {
  const client = useClient();
  // Only accounts and operators may request the list.
  const mayList = client.account.user !== undefined || client.isOperator;
  const list = createLoad(async (signal) => (mayList && (await listDeletedSites(client, signal))) || []);
  const forget = (id: string): void => list.set((list.value() ?? []).filter((site) => site.id !== id));
  const restore = async ({ id, domain }: DeletedSiteDocument): Promise<void> => {
    await restoreSite(client, id).catch((error: unknown) => {
      throw hasStatus(error, 409) ? invalid(text.domainTaken(domain)) : error;
    });
    forget(id);
    props.onRestore();
  };
  const purge = async ({ id }: DeletedSiteDocument): Promise<void> => {
    await purgeSite(client, id);
    forget(id);
  };
  return (
    <Show when={list.value()?.length || list.error()}>
      <div class="home-deleted">
        <Card title={text.title} hint={text.hint}>
          <Loaded load={list}>
            {(sites) => (
              <ul class="items">
                <For each={sites()}>
                  {(site) => (
                    <Item title={site.domain} detail={text.erasedOn(formatDateTime(site.restorable_until))}>
                      <ActionButton label={text.restoreSite(site.domain)} onClick={() => restore(site)}>
                        {text.restore}
                      </ActionButton>
                      <ConfirmButton
                        quiet
                        button={text.purge}
                        label={text.purgeSite(site.domain)}
                        title={text.confirmTitle(site.domain)}
                        confirm={text.confirm}
                        typed={site.domain}
                        onConfirm={() => purge(site)}
                      >
                        <p>{text.warning}</p>
                      </ConfirmButton>
                    </Item>
                  )}
                </For>
              </ul>
            )}
          </Loaded>
        </Card>
      </div>
    </Show>
  );
}
