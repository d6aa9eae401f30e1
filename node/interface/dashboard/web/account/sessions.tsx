// The devices that are signed in to the account.

import type { AccountSessionList } from "../api/generated";
import { ConfirmButton } from "../kit/confirm";
import { Card, Tag } from "../kit/layout";
import { createPaged, Item, PagedList } from "../kit/paged";
import { deviceOf } from "../model/device";
import { formatDate, formatDateTime } from "../model/times";
import { appText } from "../text/app";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { accountText as text } from "./text";

const path = "/api/v1/account/sessions";

function deviceName(userAgent: string): string {
  const { browser, system } = deviceOf(userAgent);
  return browser && system ? text.device(browser, system) : (browser ?? system ?? text.unknownDevice);
}

export function Sessions() {
  const client = useClient();
  const list = createPaged(async (_, signal) => {
    const { sessions } = await client.request<AccountSessionList>("GET", path, { signal });
    return { items: sessions.toSorted((a, b) => Number(b.current) - Number(a.current)) };
  });
  const revoke = (path: string): Promise<void> => client.request("DELETE", path).then(list.reload);
  return (
    <Card
      title={text.sections.sessions}
      hint={text.sessionsHint}
      actions={
        <Show when={list.items().length > 1}>
          <ConfirmButton button={text.revokeOthers} title={text.revokeOthers} confirm={appText.signOut} onConfirm={() => revoke(path)}>
            <p>{text.revokeOthersHint}</p>
          </ConfirmButton>
        </Show>
      }
    >
      <PagedList list={list} empty={text.noSessions}>
        {(session) => {
          const name = deviceName(session.user_agent);
          return (
            <Item title={name} detail={text.sessionTimes(formatDateTime(session.created), formatDate(session.expires))}>
              <Show when={!session.current} fallback={<Tag tone="success">{text.current}</Tag>}>
                <ConfirmButton
                  quiet
                  button={appText.signOut}
                  label={text.revokeLabel(name)}
                  title={text.revokeLabel(name)}
                  confirm={appText.signOut}
                  onConfirm={() => revoke(`${path}/${session.id}`)}
                >
                  <p>{text.revokeHint}</p>
                </ConfirmButton>
              </Show>
            </Item>
          );
        }}
      </PagedList>
    </Card>
  );
}
