// The default script. It loads the modules that its attributes name from its own folder. tests/unit/budget.test.mjs limits its size.

import { attributes, src } from "./script_element";
import { start } from "./start";

start(attributes, (name) => import(src.replace(/[^/]*$/, "ringtail." + name + ".js")));
