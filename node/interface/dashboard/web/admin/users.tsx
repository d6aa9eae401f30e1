// The operator's list of users.

import { createSignal } from "solid-js";
import type { PasswordLinkDocument, UserDocument, UserPage } from "../api/generated";
import { signInOptions } from "../api/sign_in";
import { signInText } from "../auth/text";
import { FormDialog } from "../kit/confirm";
import { Field, Toggle } from "../kit/fields";
import { Card, Name, Tag } from "../kit/layout";
import { createLoad } from "../kit/load";
import { createPaged, Item, PagedList, SearchField } from "../kit/paged";
import { plainName } from "../model/names";
import { formatDate } from "../model/times";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { ManageUser, PasswordLinkDialog } from "./manage_user";
import { adminText } from "./text";

const { users: text } = adminText;

export function Users() {
  const client = useClient();
  const options = createLoad(signInOptions);
  const hasPasswords = (): boolean => !options.value()?.sso_required;
  const [isAdding, setAdding] = createSignal(false);
  const [managed, setManaged] = createSignal<UserDocument | null>(null);
  const [link, setLink] = createSignal<{ email: string; link: PasswordLinkDocument } | null>(null);
  const list = createPaged(async (query, signal) => {
    const page = await client.request<UserPage>("GET", "/api/v1/users", { query: { ...query, limit: 50 }, signal });
    return { items: page.users, next: page.next };
  });
  const createLink = async ({ id, email }: UserDocument): Promise<void> =>
    void setLink({ email, link: await client.request<PasswordLinkDocument>("POST", `/api/v1/users/${id}/password-link`) });
  const replace = (id: number, user: UserDocument | null): void =>
    list.update((users) => users.flatMap((other) => (other.id === id ? (user ?? []) : other)));
  const onAdded = async (user: UserDocument): Promise<void> => {
    list.reload();
    if (hasPasswords()) await createLink(user);
  };
  return (
    <Card
      title={adminText.sections.users}
      actions={
        <button type="button" class="primary" onClick={() => setAdding(true)}>
          {text.add}
        </button>
      }
    >
      <SearchField label={text.search} list={list} />
      <PagedList list={list} empty={text.none}>
        {(user) => (
          <Item
            title={
              <>
                <Name>{user.email}</Name>
                {user.id === client.account.user?.id && <Tag>{text.you}</Tag>}
                {user.operator && <Tag tone="warning">{text.operator}</Tag>}
                {user.has_totp && <Tag tone="success">{text.totp}</Tag>}
                {user.has_sso && <Tag>{text.sso}</Tag>}
                {user.disabled && <Tag tone="danger">{text.disabled}</Tag>}
                {!user.email_confirmed && <Tag>{text.unconfirmed}</Tag>}
              </>
            }
            detail={
              <>
                <Name>{user.name}</Name>
                {(user.name && " · ") + text.created(formatDate(user.created))}
              </>
            }
          >
            <button type="button" aria-label={text.manageLabel(plainName(user.email))} onClick={() => setManaged(user)}>
              {text.manage}
            </button>
          </Item>
        )}
      </PagedList>
      <Show when={isAdding()}>
        <AddUser hint={hasPasswords() ? text.addHint : text.addSsoHint} onAdded={onAdded} onClose={() => setAdding(false)} />
      </Show>
      <Show when={managed()} keyed>
        {(user) => (
          <ManageUser
            user={user}
            hasPasswords={hasPasswords()}
            onLink={() => createLink(user)}
            onChange={(changed) => replace(user.id, changed)}
            onClose={() => setManaged(null)}
          />
        )}
      </Show>
      <Show when={!isAdding() && !managed() && link()}>{(link) => <PasswordLinkDialog {...link()} onClose={() => setLink(null)} />}</Show>
    </Card>
  );
}

function AddUser(props: { hint: string; onAdded: (user: UserDocument) => Promise<void>; onClose: () => void }) {
  const client = useClient();
  const [email, setEmail] = createSignal("");
  const [name, setName] = createSignal("");
  const [operator, setOperator] = createSignal(false);
  const add = async (): Promise<void> =>
    props.onAdded(await client.request("POST", "/api/v1/users", { body: { email: email(), name: name().trim(), operator: operator() } }));
  return (
    <FormDialog title={text.add} submit={text.add} onSubmit={add} onClose={props.onClose}>
      <Field
        label={signInText.email}
        hint={props.hint}
        type="email"
        value={email()}
        onInput={setEmail}
        autocomplete="off"
        required
        autofocus
      />
      <Field label={text.name} value={name()} onInput={setName} autocomplete="off" maxlength={120} />
      <Toggle label={text.operator} hint={text.operatorHint} checked={operator()} onChange={setOperator} />
    </FormDialog>
  );
}
