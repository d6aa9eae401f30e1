// Pages that consist of one message.

import { ActionButton } from "../kit/form";
import { Prompt } from "../kit/layout";
import { paths } from "../model/routes";
import { appText } from "../text/app";
import { useSession } from "../view/session";

export function NotFound() {
  return (
    <Prompt title={appText.noSuchPage} hint={appText.noSuchPageHint}>
      <div class="actions">
        <a class="button primary" href={paths.home}>
          {appText.showSites}
        </a>
      </div>
    </Prompt>
  );
}

/** Signing out shows the sign-in form at the same URL, so the user returns to the page with the other account. */
export function NoAccess(props: { title: string; hint?: string }) {
  const session = useSession();
  return (
    <Prompt title={props.title} hint={props.hint ?? appText.switchHint}>
      <div class="actions">
        <a class="button primary" href={paths.home}>
          {appText.showSites}
        </a>
        <ActionButton onClick={session.signOut}>{appText.switchAccount}</ActionButton>
      </div>
    </Prompt>
  );
}

export function PageFailed(props: { hint?: string }) {
  return (
    <Prompt title={appText.pageFailed} hint={props.hint ?? appText.pageFailedHint}>
      <div class="actions">
        <button type="button" class="primary" onClick={() => location.reload()}>
          {appText.reload}
        </button>
      </div>
    </Prompt>
  );
}
