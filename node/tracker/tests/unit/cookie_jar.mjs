/** The cookies of the fake browser. Like a real one, it rejects the public suffix `co.uk`. */
export class CookieJar {
  stored = [];

  read(host) {
    const visible = this.stored.filter(({ domain }) => `.${host}`.endsWith(`.${domain}`));
    return visible.map(({ name, value }) => `${name}=${value}`).join("; ");
  }

  write(host, line) {
    const [[name, value], ...attributes] = line.split("; ").map((part) => part.split("="));
    const { Domain: domain = host, "Max-Age": age } = Object.fromEntries(attributes);
    if (domain === "co.uk") return;
    this.stored = this.stored.filter((other) => other.name !== name || other.domain !== domain);
    if (age !== "0") this.stored.push({ name, value, domain, line });
  }
}
