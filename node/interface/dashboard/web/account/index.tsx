// The pages of the caller's own account.

import { Switch } from "solid-js";
import type { SignInOptions } from "../api/generated";
import { signInOptions } from "../api/sign_in";
import { NotFound } from "../app/messages";
import { SettingsLayout } from "../kit/layout";
import { createLoad, Loaded } from "../kit/load";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { Match, Show } from "../view/conditional";
import { useSession } from "../view/session";
import { Email } from "./email";
import { Password } from "./password";
import { DeleteAccount, Profile } from "./profile";
import { Sessions } from "./sessions";
import { Sso, ssoResult } from "./sso";
import { accountText as text } from "./text";
import { Totp } from "./totp";

const sections = Object.entries(text.sections).map(([id, label]) => ({ id, label, href: paths.account(id) }));

const canChangeEmail = (options: SignInOptions): boolean => options.mail && !options.sso_required;

export default function Account(props: { section: string }) {
  const session = useSession();
  const section = (): string => props.section || (ssoResult() ? "security" : "profile");
  const options = createLoad(signInOptions);
  return (
    <Show when={sections.some(({ id }) => id === section()) && session.user()} fallback={<NotFound />}>
      {(user) => (
        <SettingsLayout title={appText.nav.account} sections={sections} current={section()}>
          <Loaded load={options}>
            {(options) => (
              <Switch fallback={<Sessions />}>
                <Match when={section() === "profile"}>
                  <Profile user={user()} canChangeEmail={canChangeEmail(options())} />
                  <Show when={canChangeEmail(options())}>
                    <Email user={user()} />
                  </Show>
                  <DeleteAccount user={user()} />
                </Match>
                <Match when={section() === "security"}>
                  <Show when={options().sso}>{(provider) => <Sso user={user()} provider={provider()} />}</Show>
                  <Show when={!options().sso_required}>
                    <Password user={user()} />
                  </Show>
                  <Totp user={user()} />
                </Match>
              </Switch>
            )}
          </Loaded>
        </SettingsLayout>
      )}
    </Show>
  );
}
