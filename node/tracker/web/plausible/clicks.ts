// Tracks tagged elements, forms, outbound links and file downloads.

import { extensionPattern, watchClicks } from "../page";
import { track } from "./event";
import { fileTypes, options } from "./options";

const defaultFileTypes = "pdf,xlsx,docx,txt,rtf,csv,exe,key,pps,ppt,pptx,7z,pkg,rar,gz,zip,avi,mov,mp4,mpeg,wmv,midi,mp3,wav,wma,dmg";
/** The number of ancestors to search, because site builders often put the classes on a wrapper element. */
const stepsMax = 3;

interface Tag {
  name?: string;
  props: Record<string, string>;
  revenue?: Record<string, string>;
}

/** Parses classes such as `plausible-event-name=Sign+up` and `plausible-revenue-amount=9`. `--` may replace `=`. */
function tagOf(element: Element): Tag {
  const tag: Tag = { props: {} };
  const classes = (element.getAttribute("class") || "").split(/\s+/);
  for (const name of classes) {
    const [, kind, key, value] = /^plausible-(event|revenue)-(.+?)(?:=|--)(.+)/.exec(name) || [];
    if (!key || !value) continue;
    if (kind === "revenue") tag.revenue = Object.assign(tag.revenue || {}, { [key]: value });
    else if (/^name$/i.test(key)) tag.name = value.replace(/\+/g, " ");
    else tag.props[key] = value.replace(/\+/g, " ");
  }
  return tag;
}

/** Returns the outermost tag on the element or its nearest ancestors. */
function findTag(start: Element, isClick: boolean): Tag | undefined {
  const link = isClick && start.closest("a");
  let found: Tag | undefined;
  let steps = 0;
  for (let element: Element | null = start; element && steps <= stepsMax; element = element.parentElement) {
    // A form counts when it is submitted, not when it is clicked.
    if (isClick && element instanceof HTMLFormElement) return;
    const tag = tagOf(element);
    if (tag.name) found = tag;
    // A click anywhere inside a link counts as a click on the link.
    steps = link && link.contains(element) ? 1 : steps + 1;
  }
  return found;
}

export function watchActions(): void {
  const { fileDownloads, formSubmissions, outboundLinks } = options;
  const isFile = fileDownloads && extensionPattern(fileTypes(defaultFileTypes));

  watchClicks((target) => {
    const link = target.closest("a");
    const tag = findTag(target, true);
    // Links in SVG images have no URL components.
    const url = link && link.protocol && link.href;
    if (tag) {
      if (url) tag.props.url = url;
      track(tag.name!, tag);
    } else if (url && link.host) {
      if (outboundLinks && link.host !== location.host) track("Outbound Link: Click", { props: { url } });
      else if (isFile && isFile.test(link.pathname)) track("File Download", { props: { url: link.origin + link.pathname } });
    }
  });

  document.addEventListener(
    "submit",
    (event) => {
      const form = event.target as HTMLFormElement;
      const tag = findTag(form, false);
      if (tag) track(tag.name!, tag);
      else if (formSubmissions && (form.noValidate || form.checkValidity())) track("Form: Submission");
    },
    // Listen in the capture phase, because the page's own code may stop propagation.
    true,
  );
}
