// `data-ecommerce`: sends the GA4 shop events in `dataLayer`. The messages are never changed.

import type { Api, ModuleContext } from "../module";
import { isShopEvent, type ShopParameters, toOptions } from "./ecommerce/shop_event";

/** An object for Google Tag Manager, or the arguments of a `gtag` call. */
type Message = { event?: unknown; ecommerce?: ShopParameters | null } & Partial<ArrayLike<unknown>>;

export default function watchDataLayer(...[, settings, api]: ModuleContext): void {
  const globals = window as unknown as Record<string, Message[]>;
  const name = settings.ecommerce || "dataLayer";
  globals[name] ||= [];
  const layer = globals[name];
  const read = createReader(api);
  const readSafely = (message: Message): void => {
    try {
      if (message) read(message);
    } catch (error) {
      // An exception would interrupt the shop's own code.
      console.warn("Ringtail could not read a dataLayer message:", error);
    }
  };

  layer.forEach(readSafely);
  const { push } = layer;
  layer.push = function (...messages) {
    messages.forEach(readSafely);
    return push.apply(this, messages);
  };
}

function createReader(api: Api): (message: Message) => void {
  /** The currency of `gtag("set", …)` or `gtag("config", …)`. */
  let defaultCurrency: string | undefined;
  /** Tag Manager allows a page to push the data first and the event's name in a later message. */
  let pending: ShopParameters | null | undefined;

  const track = (name: string, parameters: ShopParameters): void => {
    const options = toOptions(name, parameters, defaultCurrency);
    if (options) api(name, options);
  };
  const readCommand = ([command, target, value]: unknown[]): void => {
    if (command === "event" && isShopEvent(target)) track(target, value || {});
    else if (command === "set" && target === "currency") defaultCurrency = value as string;
    else if (command === "set" || command === "config") {
      defaultCurrency = ((value || target) as ShopParameters | undefined)?.currency || defaultCurrency;
    }
  };
  return (message) => {
    if (typeof message[0] === "string") readCommand(Array.from(message as ArrayLike<unknown>));
    if (message.ecommerce !== undefined) pending = message.ecommerce;
    if (!isShopEvent(message.event)) return;
    const parameters = pending || (message as ShopParameters);
    pending = undefined;
    track(message.event, parameters);
  };
}
