// Setup instructions for a site without visits.

import { text } from "../text";
import { Prose } from "./prose";
import { Snippet } from "./snippet";

export function Setup(props: { domain: string }) {
  return (
    <section class="card setup" data-testid="setup">
      <h2>{text.setup.title}</h2>
      <p class="muted">{text.setup.hint(props.domain)}</p>
      <Snippet text={`<script defer data-domain="${props.domain}" src="${location.origin}/js/ringtail.js"></script>`} />
      <p class="muted">
        <Prose text={text.setup.history(props.domain)} />
      </p>
    </section>
  );
}
