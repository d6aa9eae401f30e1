import { sitePath } from "../../api/client";
import type { Site } from "../../api/types";
import { navigate } from "../../app/router";
import { Confirm } from "../../kit/confirm";
import { paths } from "../../model/routes";
import { useClient } from "../../view/session";
import { recordsText } from "./text";

const text = recordsText.leave;

/** The dialog that ends the caller's membership of a site. */
export function LeaveDialog(props: { site: Site; onClose: () => void }) {
  const client = useClient();
  const leave = async (): Promise<void> => {
    await client.request("DELETE", `${sitePath(props.site.domain)}/membership`);
    navigate(paths.home);
  };
  return (
    <Confirm title={text.title(props.site.domain)} confirm={text.confirm} onConfirm={leave} onClose={props.onClose}>
      <p>{text.hint}</p>
    </Confirm>
  );
}
