// The parts that the Matomo and Umami scripts share. Their events name the site by a source, as `VENDOR:ID`.

import type { Beacon } from "./module";
import type { Item, Revenue } from "./types";

/** The fields of a request body that the adapters set. */
export interface SourceBeacon extends Beacon {
  d: string;
  /** 1 if the URL fragment is part of the page. */
  h?: 1;
  p?: Record<string, unknown>;
  /** False if the event must not end a bounce. */
  i?: boolean;
  $?: Revenue;
  order_id?: string | number;
  items?: Item[];
}

/** The node keeps this many items of an event. */
export const itemsMax = 200;

/** Returns the fields that describe the browser. */
export const browserFields = () => ({ w: screen.width, l: navigator.language });

/** Returns the fields of a page view that its engagement events repeat. Revenue must count only once. */
export const engagementFields = ({ $, order_id, items, title, ...view }: SourceBeacon): object => view;

export const asksNotToTrack = (): boolean => /^(1|yes)$/.test(String(navigator.doNotTrack));

/** Returns false for the values that templates render for a missing value. */
export const isPresent = (value: unknown): boolean => value != null && value !== "";

/** Returns `undefined` for a missing value, which pages also pass as `false`. */
export const optional = (value: unknown): unknown => (isPresent(value) && value !== false ? value : undefined);
