// The code that proves control of a domain, and the two places to publish it.

import type { DomainClaimDocument } from "../api/generated";
import { CopyField } from "../kit/copy";
import { homeText } from "./text";

const text = homeText.proof;

export function ProofFields(props: { proof: DomainClaimDocument }) {
  return (
    <>
      <CopyField label={text.code} value={props.proof.token} />
      <CopyField label={text.dns} value={props.proof.dns_name} hint={text.dnsHint} />
      <CopyField label={text.file} value={props.proof.file_url} hint={text.fileHint} />
    </>
  );
}
