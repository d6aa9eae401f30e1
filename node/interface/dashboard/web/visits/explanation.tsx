// The content of the dialog that explains a number.

import type { Site } from "../api/types";
import { bucketRange } from "../model/visits";
import type { QueryContext } from "../view/query_context";
import { VisitBrowser } from "./browser";
import type { ExplainOptions } from "./explain";

export default function Explanation(props: { options: ExplainOptions; site: Site; context: QueryContext }) {
  const { filters = [], baseFilters = props.context.filters, range = props.context.date_range, bucket, metric, cell } = props.options;
  const request = {
    site_id: props.site.domain,
    date_range: bucket ? bucketRange(bucket.labels, bucket.at, range, props.site.timezone, new Date()) : range,
    filters: [...baseFilters, ...filters],
    ...(metric && { metric }),
    ...(cell && { cell }),
  };
  return <VisitBrowser request={request} />;
}
