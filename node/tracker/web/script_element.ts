// The attributes of the <script> element. They are read once, because `currentScript` is only set during the first run.

export const { dataset, src } = document.currentScript as HTMLScriptElement;

export const attributes = { ...dataset, api: dataset.api || new URL(src).origin + "/api/event" };
