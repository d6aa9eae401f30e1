// The members and open invitations of a team or site.

import { createSignal, For } from "solid-js";
import type { HoldingKind, InvitationDocument, InvitationList, MemberDocument, MemberPage, MemberRole } from "../api/generated";
import { signInOptions } from "../api/sign_in";
import { formatDate } from "../model/times";
import { appText } from "../text/app";
import { createAttempt } from "../view/attempt";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { Confirm, ConfirmButton } from "./confirm";
import { HoldingsDialog } from "./holdings";
import { InviteDialog, roleOptions } from "./invite";
import { Card, Name, Tag } from "./layout";
import { createLoad } from "./load";
import { membersText as text } from "./members_text";
import { createPaged, Item, type Paged, PagedList } from "./paged";

export interface MembersProps {
  /** The API path of the team or site, such as `/api/v1/teams/7`. */
  path: string;
  /** Without it, the list is read-only and the invitations are hidden. */
  canManage: boolean;
  /** Called after the caller's own role has changed. */
  onOwnRole?: () => void;
}

export function Members(props: MembersProps) {
  const client = useClient();
  const [isInviting, setInviting] = createSignal(false);
  const options = createLoad(signInOptions);
  const members = createPaged(async (query, signal) => {
    const page = await client.request<MemberPage>("GET", `${props.path}/members`, { query, signal });
    return { items: page.members, next: page.next };
  });
  const invitations = createPaged<InvitationDocument>(async (_, signal) => ({
    items: props.canManage ? (await client.request<InvitationList>("GET", `${props.path}/invitations`, { signal })).invitations : [],
  }));
  const reload = (): void => {
    members.reload();
    invitations.reload();
  };
  return (
    <>
      <Card
        title={text.members}
        hint={text.hints[props.path.startsWith("/api/v1/teams/") ? "team" : "site"]}
        actions={
          <Show when={props.canManage}>
            <button type="button" class="primary" onClick={() => setInviting(true)}>
              {text.invite}
            </button>
          </Show>
        }
      >
        <PagedList list={members} search={text.search} empty={text.none}>
          {(member) => <Member {...props} member={member} list={members} />}
        </PagedList>
      </Card>
      <Show when={props.canManage}>
        <Card title={text.invitations}>
          <PagedList list={invitations} empty={text.noInvitations}>
            {(invitation) => (
              <Item
                title={<Name>{invitation.email ?? text.copiedLink}</Name>}
                detail={`${invitation.transfer ? text.transfer : appText.roles[invitation.role]} · ${text.expires(formatDate(invitation.expires))}`}
              >
                <ConfirmButton
                  quiet
                  button={text.revoke}
                  label={text.revokeLabel(invitation.email)}
                  title={text.revokeLabel(invitation.email)}
                  confirm={text.revoke}
                  onConfirm={() => client.request("DELETE", `${props.path}/invitations/${invitation.id}`).then(invitations.reload)}
                >
                  <p>{text.revokeHint}</p>
                </ConfirmButton>
              </Item>
            )}
          </PagedList>
        </Card>
      </Show>
      <Show when={isInviting() && !options.isLoading()}>
        <InviteDialog path={props.path} canMail={options.value()?.mail ?? false} onChange={reload} onClose={() => setInviting(false)} />
      </Show>
    </>
  );
}

function Member(props: MembersProps & { member: MemberDocument; list: Paged<MemberDocument> }) {
  const client = useClient();
  const { member } = props;
  const path = `${props.path}/members/${member.id}`;
  const isCaller = member.id === client.account.user?.id;
  const [role, setRole] = createSignal(member.role);
  const [isRemoving, setRemoving] = createSignal(false);
  const [demotion, setDemotion] = createSignal<MemberRole | null>(null);
  const { attempt, ErrorMessage } = createAttempt();
  const save = async (role: MemberRole): Promise<void> => {
    setRole((await client.request<MemberDocument>("PATCH", path, { body: { role } })).role);
    if (isCaller) props.onOwnRole?.();
  };
  const choose = async (select: HTMLSelectElement): Promise<void> => {
    const chosen = select.value as MemberRole;
    if (isCaller && role() === "owner") setDemotion(chosen);
    else await attempt(() => save(chosen));
    select.value = role();
  };
  const remove = async (keep: HoldingKind[]): Promise<void> => {
    await client.request("DELETE", path, { query: { keep: keep.join() } });
    props.list.update((members) => members.filter(({ id }) => id !== member.id));
  };
  return (
    <Item
      title={
        <>
          <Name>{member.name || member.email}</Name>
          <Show when={isCaller}>
            <Tag>{text.you}</Tag>
          </Show>
          <Show when={!member.email_confirmed}>
            <Tag tone="warning">{text.unconfirmed}</Tag>
          </Show>
        </>
      }
      detail={
        <>
          <Name>{member.name && member.email}</Name>
          <ErrorMessage />
        </>
      }
    >
      <Show when={props.canManage} fallback={<span class="muted">{appText.roles[role()]}</span>}>
        <Show when={!isCaller}>
          <button type="button" class="quiet" aria-label={text.removeLabel(member.email)} onClick={() => setRemoving(true)}>
            {text.remove}
          </button>
        </Show>
        <select aria-label={text.roleOf(member.email)} onChange={(event) => void choose(event.currentTarget)}>
          <For each={roleOptions}>
            {({ value, label }) => (
              <option value={value} selected={value === role()}>
                {label}
              </option>
            )}
          </For>
        </select>
      </Show>
      <Show when={isRemoving()}>
        <HoldingsDialog
          title={text.removeLabel(member.email)}
          submit={text.remove}
          path={`${path}/holdings`}
          detail="site"
          onSubmit={remove}
          onClose={() => setRemoving(false)}
        >
          <p>{text.removeHint}</p>
        </HoldingsDialog>
      </Show>
      <Show when={demotion()}>
        {(chosen) => (
          <Confirm title={text.demoteTitle} confirm={text.demote} onConfirm={() => save(chosen())} onClose={() => setDemotion(null)}>
            <p>{text.demoteHint}</p>
          </Confirm>
        )}
      </Show>
    </Item>
  );
}
