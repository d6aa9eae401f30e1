// The limits of a site or team, as its members see them.

import { For } from "solid-js";
import type { QuotaDocument, QuotaLimits } from "../../api/generated";
import { Card } from "../../kit/layout";
import { type Load, Loaded } from "../../kit/load";
import { formatValue } from "../../model/format";
import { useClient } from "../../view/session";
import { usageText as text } from "./text/history";

type Limit = Exclude<keyof QuotaLimits, "suspended" | "may_claim_domains">;

const formatLimit = (limit: number | null | undefined): string =>
  limit == null ? text.standard : limit ? formatValue(limit) : text.unlimited;

/** `editPath` is the page on which an operator changes the limits. */
export function Limits(props: { quota: Load<QuotaDocument>; labels: Partial<Record<Limit, string>>; hint: string; editPath: string }) {
  const client = useClient();
  return (
    <Card
      title={text.limitsTitle}
      hint={props.hint}
      actions={
        client.isOperator && (
          <a class="button" href={props.editPath}>
            {text.change}
          </a>
        )
      }
    >
      <Loaded load={props.quota}>
        {(quota) => (
          <table class="data-table">
            <tbody>
              <For each={Object.keys(props.labels) as Limit[]}>
                {(name) => (
                  <tr>
                    <th scope="row">{props.labels[name]}</th>
                    <td class="number">{formatLimit(quota().limits[name])}</td>
                  </tr>
                )}
              </For>
            </tbody>
          </table>
        )}
      </Loaded>
    </Card>
  );
}
