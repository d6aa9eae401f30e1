// Sets up and removes the second factor, and replaces its recovery codes.

import { createMemo, createSignal, Switch } from "solid-js";
import { encode } from "uqr";
import type { RecoveryCodeList, TotpSetupDocument, UserDocument } from "../api/generated";
import { CodeField, compactCode } from "../auth/fields";
import { Confirm, FormDialog } from "../kit/confirm";
import { CopyField } from "../kit/copy";
import { Card, Tag } from "../kit/layout";
import { Match, Show } from "../view/conditional";
import { Dialog } from "../view/dialog";
import { useClient, useSession } from "../view/session";
import { createReauthentication } from "./reauthentication";
import { accountText as text } from "./text";
import "../style/account.css";

/** At this number of recovery codes, the count is highlighted. */
const fewCodes = 2;

export function Totp(props: { user: UserDocument }) {
  const session = useSession();
  const { Fields, post } = createReauthentication(() => props.user);
  const [action, setAction] = createSignal<"start" | "renew" | "disable" | null>(null);
  const [setup, setSetup] = createSignal<TotpSetupDocument | null>(null);
  const [codes, setCodes] = createSignal<string[] | null>(null);
  const close = (): void => void setAction(null);
  const showCodes = (list: RecoveryCodeList): void => {
    setCodes(list.recovery_codes);
    session.verify();
  };
  return (
    <Card
      title={text.totp}
      hint={text.totpHint}
      actions={<Tag tone={props.user.has_totp ? "success" : "info"}>{props.user.has_totp ? text.on : text.off}</Tag>}
    >
      <Show when={props.user.has_totp}>
        <p classList={{ warning: props.user.recovery_codes <= fewCodes }}>{text.codesLeft(props.user.recovery_codes)}</p>
      </Show>
      <div class="actions">
        <button
          type="button"
          classList={{ primary: !props.user.has_totp }}
          onClick={() => setAction(props.user.has_totp ? "renew" : "start")}
        >
          {props.user.has_totp ? text.renew : text.start}
        </button>
        <Show when={props.user.has_totp}>
          <button type="button" class="destructive" onClick={() => setAction("disable")}>
            {text.disable}
          </button>
        </Show>
      </div>
      <Switch>
        <Match when={action() === "start"}>
          <FormDialog title={text.totp} submit={text.next} onSubmit={() => post<TotpSetupDocument>("totp").then(setSetup)} onClose={close}>
            <Fields autofocus />
          </FormDialog>
        </Match>
        <Match when={action() === "renew"}>
          <FormDialog
            title={text.renew}
            submit={text.next}
            onSubmit={() => post<RecoveryCodeList>("recovery-codes").then(showCodes)}
            onClose={close}
          >
            <p>{text.renewHint}</p>
            <Fields autofocus />
          </FormDialog>
        </Match>
        <Match when={action() === "disable"}>
          <Confirm
            title={text.disableTitle}
            confirm={text.disable}
            onConfirm={() => post("totp/disable").then(session.refresh)}
            onClose={close}
          >
            <p>{text.disableHint}</p>
            <Fields autofocus />
          </Confirm>
        </Match>
        <Match when={setup()}>{(setup) => <Enable setup={setup()} onEnabled={showCodes} onClose={() => setSetup(null)} />}</Match>
        <Match when={codes()}>{(codes) => <RecoveryCodes codes={codes()} onClose={() => setCodes(null)} />}</Match>
      </Switch>
    </Card>
  );
}

function Enable(props: { setup: TotpSetupDocument; onEnabled: (codes: RecoveryCodeList) => void; onClose: () => void }) {
  const client = useClient();
  const [code, setCode] = createSignal("");
  const enable = async (): Promise<void> =>
    props.onEnabled(await client.request("POST", "/api/v1/account/totp/enable", { body: { totp: compactCode(code()) } }));
  return (
    <FormDialog title={text.totp} submit={text.enable} onSubmit={enable} onClose={props.onClose}>
      <p>{text.scan}</p>
      <QrCode value={props.setup.url} />
      <CopyField label={text.secret} value={props.setup.secret} />
      <CodeField hint={text.sixDigits} inputmode="numeric" value={code()} onInput={setCode} />
    </FormDialog>
  );
}

function QrCode(props: { value: string }) {
  const code = createMemo(() => encode(props.value, { ecc: "M", border: 4 }));
  const modules = (): string =>
    code()
      .data.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : "")))
      .join("");
  return (
    <svg class="qr-code" viewBox={`0 0 ${code().size} ${code().size}`} role="img" aria-label={text.qrCode}>
      <path d={modules()} />
    </svg>
  );
}

function RecoveryCodes(props: { codes: string[]; onClose: () => void }) {
  const lines = (): string => props.codes.join("\n");
  return (
    <Dialog title={text.codesTitle} onClose={props.onClose}>
      <div class="fields">
        <p>{text.codesHint}</p>
        <CopyField label={text.codes} value={lines()} />
        <div class="actions">
          <button type="button" class="primary" onClick={() => props.onClose()}>
            {text.done}
          </button>
          <a class="button" href={"data:text/plain," + encodeURIComponent(lines() + "\n")} download="ringtail-recovery-codes.txt">
            {text.download}
          </a>
        </div>
      </div>
    </Dialog>
  );
}
