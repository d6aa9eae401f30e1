// Calls every function of the package without a browser, as server rendering does.
import { consent, identify, init, link, reset, track } from "ringtail-tracker";

init({ api: process.env.VITE_API, cookie: true, vitals: true });
consent(true);
identify("ann");
track("pageview");
reset();
console.log(link("https://pay.test/"), globalThis.ringtail);
