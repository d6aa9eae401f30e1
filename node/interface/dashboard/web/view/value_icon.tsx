// The icon before a row's name. Flags and brand icons are downloaded when the first one is displayed.

import flagFiles from "virtual:flags";
import { type Accessor, createSignal, Switch } from "solid-js";
import { Match, Show } from "./conditional";
import { Icon, type IconName } from "./icon";

/** Returns an accessor that starts the download on its first call. If the download fails, the rows keep their placeholders. */
function onDemand<Content>(load: () => Promise<{ default: Content }>): Accessor<Content | undefined> {
  const [content, setContent] = createSignal<Content>();
  let isRequested = false;
  return () => {
    if (!isRequested) {
      isRequested = true;
      load().then(
        (module) => setContent(() => module.default),
        () => undefined,
      );
    }
    return content();
  };
}

const flags = flagFiles.map(({ codes, load }) => ({ codes: codes.split(" "), shapes: onDemand(load) }));
const flagOf = (code: string): string | undefined => flags.find(({ codes }) => codes.includes(code))?.shapes()?.[code];
const brands = onDemand(() => import("virtual:brands"));

const devices = new Map<string, IconName>([
  ["Desktop", "desktop"],
  ["Mobile", "phone"],
  ["Tablet", "tablet"],
]);
/** The first pattern that matches a channel's name determines its icon. */
const channels: [RegExp, IconName][] = [
  [/^Paid|^Display|^Cross|Shopping$/, "tag"],
  [/Search$/, "search"],
  [/Social$|^SMS/, "chat"],
  [/Video$/, "video"],
  [/^AI/, "spark"],
  [/^Email/, "mail"],
  [/^Direct/, "arrow"],
  [/^Referral|^Affiliates/, "link"],
];
/** Names that have a line icon instead of a brand icon. */
const generic = new Map<string, IconName>([
  ["Direct / None", "arrow"],
  ["Safari", "compass"],
  ["Windows", "window"],
  ["", "globe"],
  ["(not set)", "globe"],
  ["(unknown)", "globe"],
]);
const brandDimensions = ["visit:source", "visit:first_source", "visit:browser", "visit:os"];

/** Flags are shown only if `showsFlags` is set, so that a list below the fold does not download them. */
export function ValueIcon(props: { dimension: string; value: string; showsFlags: boolean }) {
  return (
    <Switch>
      <Match when={props.dimension === "visit:device"}>
        <Icon name={devices.get(props.value) ?? "globe"} />
      </Match>
      <Match when={props.dimension === "visit:channel"}>
        <Icon name={channels.find(([pattern]) => pattern.test(props.value))?.[1] ?? "globe"} />
      </Match>
      <Match when={props.dimension === "visit:country"}>
        <Show when={props.showsFlags && flagOf(props.value)} fallback={<Icon name="globe" />}>
          {(shapes) => <img class="icon is-flag" alt="" src={flagUrl(shapes())} />}
        </Show>
      </Match>
      <Match when={brandDimensions.includes(props.dimension)}>
        <Show when={generic.get(props.value)} fallback={<Brand name={props.value} />}>
          {(name) => <Icon name={name()} />}
        </Show>
      </Match>
    </Switch>
  );
}

const flagUrl = (shapes: string): string =>
  "data:image/svg+xml," + encodeURIComponent(`<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 512 512'>${shapes}</svg>`);

/** A name without an icon is marked with its first letter. */
function Brand(props: { name: string }) {
  const icon = () => {
    const known = brands();
    return known && Object.hasOwn(known.slugs, props.name) ? known.icons[known.slugs[props.name]!] : undefined;
  };
  const initial = (): string => /[\p{L}\p{N}]/u.exec(props.name)?.[0] ?? "";
  return (
    <Show when={icon()} fallback={<span class="icon is-initial" aria-hidden="true" data-initial={initial()} />}>
      {(icon) => (
        <svg class="icon is-brand" viewBox="0 0 24 24" aria-hidden="true">
          <path d={icon().path} fill={icon().colour ?? "currentColor"} />
        </svg>
      )}
    </Show>
  );
}
