// The menu behind the user's initial, and the choice of the language.

import { createEffect, For, on } from "solid-js";
import { ActionButton } from "../kit/form";
import { plainName } from "../model/names";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { chooseLanguage, type Language, language, languages } from "../text/language";
import { Show } from "../view/conditional";
import { useSession } from "../view/session";
import { createPopup } from "./popup";
import { navigate, url } from "./router";

export function AccountMenu() {
  const session = useSession();
  const popup = createPopup();
  // Extracts "Ada" from "key 3 (Ada)".
  const keyName = (name = ""): string => /\((.+)\)$/.exec(name)?.[1] ?? name;
  const name = (): string => plainName(session.user()?.email ?? keyName(session.client()?.account.name));
  const initial = (): string => [...(plainName(session.user()?.name ?? "").trim() || name())][0]?.toUpperCase() ?? "";
  createEffect(on(url, () => popup.isOpen() && popup.toggle(), { defer: true }));
  const signOut = async (): Promise<void> => {
    await session.signOut();
    navigate(paths.signIn());
  };
  return (
    <div class="appbar-end" ref={popup.attach}>
      <button type="button" class="avatar" aria-label={appText.nav.menu} aria-expanded={popup.isOpen()} onClick={popup.toggle}>
        {initial()}
      </button>
      <Show when={popup.isOpen()}>
        <nav class="popup" aria-label={appText.nav.menu}>
          <p class="popup-row muted">{appText.signedIn(name())}</p>
          <hr />
          <a class="popup-row" href={paths.home}>
            {appText.nav.home}
          </a>
          <Show when={session.user()}>
            <a class="popup-row" href={paths.account()}>
              {appText.nav.account}
            </a>
            <a class="popup-row" href={paths.teams}>
              {appText.nav.teams}
            </a>
          </Show>
          <Show when={session.client()?.isOperator}>
            <a class="popup-row" href={paths.admin()}>
              {appText.nav.admin}
            </a>
          </Show>
          <hr />
          <div class="popup-row">
            <span aria-hidden="true">{appText.language}</span>
            <LanguageSelect />
          </div>
          <ActionButton class="popup-row" onClick={signOut}>
            {appText.signOut}
          </ActionButton>
        </nav>
      </Show>
    </div>
  );
}

/** Changes the language of the page, and of the account's emails. */
export function LanguageSelect() {
  const session = useSession();
  const choose = async (language: Language): Promise<void> => {
    // The page changes its language even if the account cannot be updated.
    if (session.user())
      await session
        .client()
        ?.request("PATCH", "/api/v1/account", { body: { language } })
        .catch(() => undefined);
    chooseLanguage(language);
  };
  return (
    <select aria-label={appText.language} onChange={(event) => void choose(event.currentTarget.value as Language)}>
      <For each={languages}>
        {({ code, name }) => (
          <option value={code} lang={code} selected={code === language}>
            {name}
          </option>
        )}
      </For>
    </select>
  );
}
