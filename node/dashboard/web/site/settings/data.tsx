// Imports logs, exports events, and looks up one event.

import { EventLookup } from "./event_lookup";
import { Export } from "./export";
import { Import } from "./import";
import type { SectionProps } from "./section";

export default function Data(props: SectionProps) {
  return (
    <>
      <Import site={props.site} />
      <Export site={props.site} />
      <EventLookup site={props.site} />
    </>
  );
}
