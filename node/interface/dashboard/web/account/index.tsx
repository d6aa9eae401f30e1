// The pages of the caller's own account.

import { Switch } from "solid-js";
import { NotFound } from "../app/messages";
import { SettingsLayout } from "../kit/layout";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { Match, Show } from "../view/conditional";
import { useSession } from "../view/session";
import { Password } from "./password";
import { DeleteAccount, Profile } from "./profile";
import { Sessions } from "./sessions";
import { accountText as text } from "./text";
import { Totp } from "./totp";

const sections = Object.entries(text.sections).map(([id, label]) => ({ id, label, href: paths.account(id) }));

export default function Account(props: { section: string }) {
  const session = useSession();
  const section = (): string => props.section || "profile";
  return (
    <Show when={sections.some(({ id }) => id === section()) && session.user()} fallback={<NotFound />}>
      {(user) => (
        <SettingsLayout title={appText.nav.account} sections={sections} current={section()}>
          <Switch fallback={<Sessions />}>
            <Match when={section() === "profile"}>
              <Profile user={user()} />
              <DeleteAccount user={user()} />
            </Match>
            <Match when={section() === "security"}>
              <Password user={user()} />
              <Totp user={user()} />
            </Match>
          </Switch>
        </SettingsLayout>
      )}
    </Show>
  );
}
