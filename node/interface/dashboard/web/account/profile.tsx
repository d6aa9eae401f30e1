// The name and language of the account, and its deletion.

import { createSignal } from "solid-js";
import type { UserDocument } from "../api/generated";
import { hasCode, invalid } from "../api/http";
import { signInText } from "../auth/text";
import { ConfirmButton } from "../kit/confirm";
import { Field, Select } from "../kit/fields";
import { Form } from "../kit/form";
import { Card } from "../kit/layout";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { chooseLanguage, language, languages } from "../text/language";
import { useClient, useSession } from "../view/session";
import { createReauthentication } from "./reauthentication";
import { accountText as text } from "./text";

const languageOptions = languages.map(({ code, name }) => ({ value: code, label: name }));

export function Profile(props: { user: UserDocument; canChangeEmail: boolean }) {
  const client = useClient();
  const session = useSession();
  const [name, setName] = createSignal(props.user.name);
  const [chosen, setChosen] = createSignal(language);
  const save = async (): Promise<void> => {
    await client.request("PATCH", "/api/v1/account", { body: { name: name().trim(), language: chosen() } });
    if (chosen() === language) await session.refresh();
    else chooseLanguage(chosen());
  };
  return (
    <Card title={text.sections.profile}>
      <Form submit={appText.save} done={appText.saved} onSubmit={save}>
        <Field
          label={signInText.email}
          hint={!props.canChangeEmail && text.emailHint}
          value={props.user.email}
          onInput={() => undefined}
          readOnly
        />
        <Field label={text.name} hint={text.nameHint} value={name()} onInput={setName} autocomplete="name" maxlength={120} />
        <Select label={appText.language} hint={text.languageHint} value={chosen()} options={languageOptions} onChange={setChosen} />
      </Form>
    </Card>
  );
}

export function DeleteAccount(props: { user: UserDocument }) {
  const { Fields, post } = createReauthentication(() => props.user);
  const remove = async (): Promise<void> => {
    await post("delete").catch((error) => Promise.reject(hasCode(error, "last_owner") ? invalid(text.lastOwner) : error));
    location.assign(paths.signIn());
  };
  return (
    <Card title={text.delete} hint={text.deleteHint} destructive>
      <div class="actions">
        <ConfirmButton button={text.delete} title={text.delete} confirm={text.delete} onConfirm={remove}>
          <p>{text.deleteWarning}</p>
          <Fields autofocus />
        </ConfirmButton>
      </div>
    </Card>
  );
}
