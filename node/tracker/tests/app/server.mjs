// Calls every function of the package without a browser, as server rendering does.
import { consent, identify, init, link, track } from "ringtail-tracker";

init({ api: process.env.VITE_API, cookie: true, vitals: true });
consent(true);
identify("ann");
track("pageview");
console.log(link("https://pay.test/"), globalThis.ringtail);
