// Proves control of a site's domain, which reserves it and its subdomains for the site's team.

import { createSignal } from "solid-js";
import type { DomainClaimDocument } from "../../api/generated";
import { signInOptions } from "../../api/sign_in";
import type { Site } from "../../api/types";
import { ProofFields } from "../../home/proof_fields";
import { homeText } from "../../home/text";
import { FormDialog } from "../../kit/confirm";
import { ActionButton } from "../../kit/form";
import { Card, Notice } from "../../kit/layout";
import { createLoad } from "../../kit/load";
import { Show } from "../../view/conditional";
import { useClient } from "../../view/session";
import type { SectionProps } from "./section";
import { generalText } from "./text/tracking";

const text = generalText.proof;

export function DomainProof(props: SectionProps) {
  const client = useClient();
  const options = createLoad(signInOptions);
  const [proof, setProof] = createSignal<DomainClaimDocument | null>(null);
  const [provedDomain, setProvedDomain] = createSignal("");
  const start = async (): Promise<void> =>
    void setProof(await client.request<DomainClaimDocument>("POST", "/api/v1/domain-claims", { body: { domain: props.site.domain } }));
  const verify = async (): Promise<void> => {
    const body = { domain: props.site.domain, team: props.site.team?.id };
    props.onSite(await client.request<Site>("POST", "/api/v1/domain-claims/verify", { body }));
    setProvedDomain(body.domain);
  };
  return (
    <Show when={options.value()?.sign_up === "open"}>
      <Card title={text.title} hint={text.hint} actions={<ActionButton onClick={start}>{text.start}</ActionButton>}>
        <Show when={provedDomain() === props.site.domain}>
          <Notice tone="success">{text.proved(props.site.domain)}</Notice>
        </Show>
        <Show when={proof()}>
          {(proof) => (
            <FormDialog
              title={homeText.proof.title(props.site.domain)}
              submit={text.verify}
              onSubmit={verify}
              onClose={() => setProof(null)}
            >
              <p>{text.instructions}</p>
              <ProofFields proof={proof()} />
            </FormDialog>
          )}
        </Show>
      </Card>
    </Show>
  );
}
