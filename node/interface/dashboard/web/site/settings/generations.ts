// Loads the versions of a site's history, and follows the one that is being built.

import { type Accessor, createMemo } from "solid-js";
import { sitePath } from "../../api/client";
import type { GenerationsDocument } from "../../api/generated";
import { createLoad, type Load } from "../../kit/load";
import { zoneChangeLabel } from "../../model/difference";
import { useClient } from "../../view/session";
import { pollWhile } from "../polling";

export const isZoneChange = (all: GenerationsDocument | undefined): boolean =>
  all?.next ? all.next.label === zoneChangeLabel : !!all?.former && all.serving.label === zoneChangeLabel;

export function createGenerations(domain: Accessor<string>): Load<GenerationsDocument> & { fetch: () => Promise<GenerationsDocument> } {
  const client = useClient();
  const path = createMemo(() => `${sitePath(domain())}/reprocess`);
  const load = createLoad((signal) => client.request<GenerationsDocument>("GET", path(), { signal }));
  pollWhile(load, () => isZoneChange(load.value()) || load.value()?.next?.is_complete === false);
  return { ...load, fetch: () => client.request("GET", path()) };
}
