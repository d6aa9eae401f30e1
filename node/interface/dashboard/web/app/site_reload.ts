// Lets a page load the open site again, after a change to one of its records that the site's document reflects.

import { createContext, useContext } from "solid-js";

const SiteReloadContext = createContext<() => void>();
export const SiteReloadProvider = SiteReloadContext.Provider;

export function useSiteReload(): () => void {
  const reload = useContext(SiteReloadContext);
  if (!reload) throw new Error("useSiteReload must be called inside SiteReloadProvider");
  return reload;
}
