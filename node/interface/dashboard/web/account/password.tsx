import { createSignal } from "solid-js";
import type { UserDocument } from "../api/generated";
import { NewPasswordField } from "../auth/fields";
import { Form } from "../kit/form";
import { Card } from "../kit/layout";
import { useSession } from "../view/session";
import { createReauthentication } from "./reauthentication";
import { accountText as text } from "./text";

/** Changes the password, or sets the first one. */
export function Password(props: { user: UserDocument }) {
  const session = useSession();
  const { Fields, post } = createReauthentication(() => props.user);
  const [password, setPassword] = createSignal("");
  const save = async (): Promise<void> => {
    await post("password", { new_password: password() });
    setPassword("");
    await session.refresh();
  };
  return (
    <Card title={text.password} hint={props.user.has_password ? text.passwordHint : text.noPasswordHint}>
      <Form submit={props.user.has_password ? text.changePassword : text.setPassword} done={text.passwordChanged} onSubmit={save}>
        <Fields>
          <NewPasswordField value={password()} onInput={setPassword} />
        </Fields>
      </Form>
    </Card>
  );
}
