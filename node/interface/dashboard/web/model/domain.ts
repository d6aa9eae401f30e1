// Finds the domain of a site in an address that a user has pasted.

/** Returns the host in lower-case ASCII without a leading `www.`, or `null` if the text is not a web address. */
export function domainOf(address: string): string | null {
  const text = address.trim().replace(/^\/\//, "");
  if (/\s/.test(text.split(/[?#]|(?<!\/|:)\//)[0] ?? "")) return null;
  let url: URL;
  try {
    url = new URL(/^[a-z][a-z\d+.-]*:\/\//i.test(text) ? text : "https://" + text);
  } catch {
    return null;
  }
  const host = url.hostname.replace(/\.$/, "").replace(/^www\.(?=.+\..+)/, "");
  // An email address would be parsed as a user name and a host.
  const isWebAddress = /^https?:$/.test(url.protocol) && url.username === "";
  return isWebAddress && /^[a-z\d_][a-z\d_-]*(\.[a-z\d_-]+)*$/.test(host) ? host : null;
}
