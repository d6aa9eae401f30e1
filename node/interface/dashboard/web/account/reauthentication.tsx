// The fields with which a user confirms a sensitive change.

import { createSignal, type JSX } from "solid-js";
import type { Reauthentication, UserDocument } from "../api/generated";
import { CodeField, compactCode, PasswordField, rethrowPasswordError } from "../auth/fields";
import { Show } from "../view/conditional";
import { useClient } from "../view/session";
import { accountText as text } from "./text";

export function createReauthentication(user: () => UserDocument): {
  Fields: (props: { autofocus?: boolean; children?: JSX.Element }) => JSX.Element;
  /** Posts the entered credentials and `fields` to a route below `/api/v1/account`. A success clears the credentials. */
  post: <Result = void>(route: string, fields?: object) => Promise<Result>;
} {
  const client = useClient();
  const [password, setPassword] = createSignal("");
  const [code, setCode] = createSignal("");
  const clear = (): void => {
    setPassword("");
    setCode("");
  };
  return {
    Fields: (props) => {
      clear();
      return (
        <>
          {/* Password managers need the user name to find the entry. */}
          <input type="email" autocomplete="username" value={user().email} readOnly hidden />
          <Show when={user().has_password} fallback={<p class="muted">{text.recentSignIn}</p>}>
            <PasswordField label={text.currentPassword} value={password()} onInput={setPassword} autofocus={props.autofocus ?? false} />
          </Show>
          {props.children}
          <Show when={user().has_totp}>
            <CodeField value={code()} onInput={setCode} />
          </Show>
        </>
      );
    },
    post: async <Result,>(route: string, fields: object = {}) => {
      const credentials: Reauthentication = { password: password() || null, totp: compactCode(code()) || null };
      const body = { ...credentials, ...fields };
      const result = await client.request<Result>("POST", "/api/v1/account/" + route, { body }).catch(rethrowPasswordError);
      clear();
      return result;
    },
  };
}
