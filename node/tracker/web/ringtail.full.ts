// The script with all modules in one file, for sites that proxy or copy a single file.

import { loadBundledModule } from "./bundled_modules";
import { attributes } from "./script_element";
import { start } from "./start";

start(attributes, loadBundledModule);
