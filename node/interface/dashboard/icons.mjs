// Bundles the flags and brand icons at build time. The dashboard imports them as `virtual:flags` and `virtual:brands`.
import { appendFileSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import * as simpleIcons from "simple-icons";

const packageFile = (...path) => join(fileURLToPath(new URL("node_modules", import.meta.url)), ...path);

/** The slug in Simple Icons for each source, browser and operating system, by its name in reports. */
const slugs = {
  Android: "android",
  "Apple News": "apple",
  Baidu: "baidu",
  Bluesky: "bluesky",
  Brave: "brave",
  Chrome: "googlechrome",
  "Chrome Mobile WebView": "googlechrome",
  "Chrome OS": "googlechrome",
  Chromium: "googlechrome",
  Claude: "claude",
  DeepSeek: "deepseek",
  Discord: "discord",
  DuckDuckGo: "duckduckgo",
  eBay: "ebay",
  Ecosia: "ecosia",
  Etsy: "etsy",
  Facebook: "facebook",
  Feedly: "feedly",
  Firefox: "firefoxbrowser",
  Flipboard: "flipboard",
  FreeBSD: "freebsd",
  Gemini: "googlegemini",
  GitHub: "github",
  Gmail: "gmail",
  Google: "google",
  "Google Images": "google",
  "Google News": "google",
  "Google Shopping": "google",
  "Hacker News": "ycombinator",
  Instagram: "instagram",
  iOS: "apple",
  Kagi: "kagi",
  LINE: "line",
  Linux: "linux",
  macOS: "apple",
  Mastodon: "mastodon",
  Mistral: "mistralai",
  Naver: "naver",
  Opera: "opera",
  "Opera Mini": "opera",
  Perplexity: "perplexity",
  Pinterest: "pinterest",
  "Product Hunt": "producthunt",
  "Proton Mail": "protonmail",
  Quora: "quora",
  Qwant: "qwant",
  Reddit: "reddit",
  Shopify: "shopify",
  Snapchat: "snapchat",
  StackOverflow: "stackoverflow",
  Startpage: "startpage",
  Substack: "substack",
  Telegram: "telegram",
  Threads: "threads",
  TikTok: "tiktok",
  Tumblr: "tumblr",
  Twitch: "twitch",
  Twitter: "x",
  Ubuntu: "ubuntu",
  Vimeo: "vimeo",
  WeChat: "wechat",
  WhatsApp: "whatsapp",
  Wikipedia: "wikipedia",
  XING: "xing",
  YouTube: "youtube",
};

/** The only icon with a licence of its own, and the notice that it requires. */
const android = {
  slug: "android",
  notice:
    "The Android robot is reproduced or modified from work created and shared by Google and used according to terms described in the " +
    "Creative Commons 3.0 Attribution License.",
};

/** Returns `null` for a colour that would be invisible on a light or a dark card. */
function visibleColour(hex) {
  const [red, green, blue] = [0, 2, 4].map((at) => Number.parseInt(hex.slice(at, at + 2), 16));
  const brightness = 0.3 * red + 0.59 * green + 0.11 * blue;
  return brightness < 60 || brightness > 195 ? null : "#" + hex;
}

/** Returns `icons`, the path and colour for each slug, and `slugs`. Fails if an icon is missing or has unreviewed licence terms. */
function readBrands() {
  const all = new Map(Object.values(simpleIcons).map((icon) => [icon.slug, icon]));
  const icons = {};
  for (const slug of Object.values(slugs)) {
    const icon = all.get(slug);
    if (!icon) throw new Error(`Simple Icons has no icon named ${slug}`);
    if (icon.license && slug !== android.slug) throw new Error(`the icon ${slug} has the licence ${icon.license.type}`);
    icons[slug] = { path: icon.path, colour: visibleColour(icon.hex) };
  }
  return { slugs, icons };
}

/** Returns the shapes of each flag by country code, without the round mask that all flags share. */
function readFlags() {
  const flags = {};
  for (const file of readdirSync(packageFile("circle-flags", "flags")).filter((name) => /^[a-z]{2}\.svg$/.test(name))) {
    const svg = readFileSync(packageFile("circle-flags", "flags", file), "utf8");
    const shapes = /<g mask="url\(#a\)">(.*)<\/g><\/svg>/s.exec(svg)?.[1];
    if (!shapes) throw new Error(`the flag ${file} has an unknown structure`);
    flags[file.slice(0, 2).toUpperCase()] = shapes.replaceAll('"', "'");
  }
  return flags;
}

function notice(name, ...paragraphs) {
  const { version, license } = JSON.parse(readFileSync(packageFile(name, "package.json"), "utf8"));
  return `\n## ${name} - ${version} (${license})\n\n${paragraphs.join("\n\n")}\n`;
}

/** The countries that appear in most reports. Their flags form the first file. */
const frequent = "AE AR AT AU BE BR CA CH CN CZ DE DK ES FI FR GB ID IE IN IT JP KR MX NL NO NZ PH PL PT RO RU SE SG TR UA US VN ZA".split(
  " ",
);
/** The number of files that share the remaining flags. */
const otherFiles = 5;

/** Returns the source of each module by its name. A list downloads only the files that have its flags. */
function generateModules() {
  const files = Array.from({ length: 1 + otherFiles }, () => ({}));
  for (const [at, [code, shapes]] of Object.entries(readFlags()).entries()) {
    files[frequent.includes(code) ? 0 : 1 + (at % otherFiles)][code] = shapes;
  }
  const exported = (value) => `export default ${JSON.stringify(value)}`;
  const index = files.map((flags, at) => `{ codes: "${Object.keys(flags).join(" ")}", load: () => import("virtual:flags-${at}") }`);
  return new Map([
    ["virtual:brands", exported(readBrands())],
    ["virtual:flags", `export default [${index}]`],
    ...files.map((flags, at) => [`virtual:flags-${at}`, exported(flags)]),
  ]);
}

/** The Vite plugin that provides the modules and adds their notices to `licenses.md`. */
export function icons() {
  const modules = generateModules();
  return {
    name: "icons",
    resolveId: (id) => (modules.has(id) ? `\0${id}` : undefined),
    load: (id) => (id[0] === "\0" ? modules.get(id.slice(1)) : undefined),
    writeBundle({ dir }) {
      const mit = readFileSync(packageFile("circle-flags", "LICENSE.md"), "utf8").replace(/^# /, "").trim();
      const trademarks = "The icons are dedicated to the public domain under CC0 1.0. The brands are trademarks of their owners.";
      appendFileSync(join(dir, "licenses.md"), notice("circle-flags", mit) + notice("simple-icons", trademarks, android.notice));
    },
  };
}
