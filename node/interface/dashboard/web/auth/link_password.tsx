// Asks for the password of a shared link.

import { createSignal, onCleanup } from "solid-js";
import { unlockLink } from "../api/access";
import { request } from "../api/http";
import { isEmbedded } from "../app/router";
import { Form } from "../kit/form";
import { Prompt } from "../kit/layout";
import { useSession } from "../view/session";
import { adoptCookie, PasswordField, rethrowPasswordError } from "./fields";
import { signInText as text } from "./text";

/** The link is stored in the cookie if possible. Otherwise `onUnlocked` receives a key that needs no password. */
export function LinkPassword(props: { domain: string; linkKey: string; onUnlocked: (key: string) => void }) {
  const session = useSession();
  const [password, setPassword] = createSignal("");
  // The link stays in the address bar until it is unlocked, so that it survives a reload.
  const setFragment = (fragment: string): void => history.replaceState(null, "", location.pathname + location.search + fragment);
  setFragment("#token=" + encodeURIComponent(props.linkKey));
  onCleanup(() => setFragment(""));
  const unlock = async (): Promise<void> => {
    if (isEmbedded || session.client()?.isGuest === false) return props.onUnlocked(await unlockLink(props.linkKey, password()));
    await request("POST", "/api/v1/sign-in", { body: { key: props.linkKey, password: password() } });
    await adoptCookie(session);
  };
  return (
    <Prompt title={text.lockedTitle} hint={text.lockedHint(props.domain)}>
      <Form submit={text.unlock} onSubmit={() => unlock().catch(rethrowPasswordError)}>
        <PasswordField value={password()} onInput={setPassword} autofocus={!isEmbedded} />
      </Form>
    </Prompt>
  );
}
