// Loads modules by paths that a bundler can resolve.

import type { LoadModule } from "./module";

const loaders: Record<string, () => ReturnType<LoadModule>> = {
  404: () => import("./modules/404"),
  cookie: () => import("./modules/cookie"),
  ecommerce: () => import("./modules/ecommerce"),
  search: () => import("./modules/search"),
  titles: () => import("./modules/titles"),
  vitals: () => import("./modules/vitals"),
};

export const loadBundledModule: LoadModule = (name) => loaders[name]!();
