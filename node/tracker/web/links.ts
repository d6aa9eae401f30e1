// Tracks outbound links and file downloads, if the script element enables them.

import { track } from "./event";
import { extensionPattern, watchClicks } from "./page";
import { settings } from "./settings";

export const defaultTypes = "pdf,xlsx?,docx?,pptx?,csv,txt,rtf,zip,rar,7z,gz,exe,dmg,pkg,msi,apk,mp[34],wav,avi,mov,wmv,mkv,webm";

export function watchLinks(): void {
  // An empty `data-downloads` selects the default file types. A value such as "pdf,epub" replaces them.
  const isFile = settings.downloads != null && extensionPattern(settings.downloads || defaultTypes);
  watchClicks((target) => {
    const link = target.closest("a[href]") as HTMLAnchorElement | null;
    if (!link || !link.host) return;
    // The query string is omitted, because it may contain secrets such as signatures.
    if (isFile && isFile.test(link.pathname)) track("File Download", { props: { url: link.origin + link.pathname } });
    else if (settings.outbound != null && link.host !== location.host)
      track("Outbound Link: Click", { props: { url: link.origin + link.pathname } });
  });
}
