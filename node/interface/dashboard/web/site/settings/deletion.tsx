// Deletes a site so that it can be restored. A permanent deletion is offered only if the server cannot do that yet.

import { createSignal } from "solid-js";
import { sitePath } from "../../api/client";
import { deleteRestorably } from "../../api/deleted_sites";
import { navigate } from "../../app/router";
import { ConfirmButton } from "../../kit/confirm";
import { Card, Notice } from "../../kit/layout";
import { paths } from "../../model/routes";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import { ownershipText } from "./text/access";

export function Deletion(props: { domain: string }) {
  const client = useClient();
  const { delete: text, deletePermanently: permanent } = ownershipText;
  const [needsUpgrade, setNeedsUpgrade] = createSignal(false);
  const remove = async (): Promise<void> => {
    setNeedsUpgrade(false);
    if ((await deleteRestorably(client, props.domain)) === "deleted") navigate(paths.home);
    else setNeedsUpgrade(true);
  };
  const removePermanently = async (): Promise<void> => {
    await client.request("DELETE", sitePath(props.domain));
    navigate(paths.home);
  };
  return (
    <Card
      destructive
      title={text.title}
      hint={text.hint}
      actions={
        <ConfirmButton
          button={text.title}
          title={text.confirmTitle(props.domain)}
          confirm={text.confirm}
          typed={props.domain}
          onConfirm={remove}
        >
          <p>{text.warning}</p>
        </ConfirmButton>
      }
    >
      <Show when={needsUpgrade()}>
        <Notice tone="danger">{text.needsUpgrade}</Notice>
        <div class="actions">
          <ConfirmButton
            button={permanent.button}
            title={permanent.confirmTitle(props.domain)}
            confirm={permanent.confirm}
            typed={props.domain}
            onConfirm={removePermanently}
          >
            <p>{permanent.warning}</p>
          </ConfirmButton>
        </div>
      </Show>
    </Card>
  );
}
