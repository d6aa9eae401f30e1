// Imports history, exports events, and looks up one event.

import { sitePath } from "../../api/client";
import type { ImportList as Imports } from "../../api/generated";
import { createLoad } from "../../kit/load";
import { useClient } from "../../view/session";
import { EventLookup } from "./event_lookup";
import { Export } from "./export";
import { Import } from "./import";
import { ImportFiles } from "./import_files";
import { ImportList } from "./import_list";
import type { SectionProps } from "./section";

export default function Data(props: SectionProps) {
  const client = useClient();
  const imports = createLoad((signal) => client.request<Imports>("GET", sitePath(props.site.domain) + "/imports", { signal }));
  return (
    <>
      <ImportFiles site={props.site} onEnd={imports.reload} />
      <Import site={props.site} onEnd={imports.reload} />
      <ImportList site={props.site} list={imports} />
      <Export site={props.site} />
      <EventLookup site={props.site} />
    </>
  );
}
