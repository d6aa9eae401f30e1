// Operates the controls of a site's pages.
import { en } from "./text.mjs";

/** Opens the dashboard's menu of actions and clicks one. */
export async function chooseAction(page, name) {
  await page.getByRole("button", { name: en.common.actions.menu }).click();
  await page.getByRole("button", { name, exact: true }).click();
}

/** Clicks the button `opener`, confirms its dialog with the button `confirmation`, and waits until that dialog has closed. */
export async function confirm(page, opener, confirmation) {
  const before = await page.getByRole("dialog").count();
  await page.getByRole("button", { name: opener, exact: typeof opener === "string" }).click();
  const dialog = page.getByRole("dialog").nth(before);
  await dialog.getByRole("button", { name: confirmation, exact: true }).click();
  await dialog.waitFor({ state: "detached" });
}

export const card = (page, name) => page.getByRole("region", { name, exact: true });

/** Fills in a field, submits its form, and waits for the confirmation. */
export async function saveField(page, label, value) {
  const field = page.getByLabel(label, { exact: true });
  const form = page.locator("form", { has: field });
  await field.fill(value);
  await form.getByRole("button", { name: en.app.save }).click();
  await form.getByText(en.app.saved).waitFor();
}

/** Clicks a switch and waits until the node has stored its new state. */
export async function flip(page, name) {
  const control = page.getByRole("switch", { name });
  const was = await control.getAttribute("aria-checked");
  await control.click();
  await control.and(page.locator(`:not([aria-checked=${was}])[aria-busy=false]`)).waitFor();
}

/** Returns the text of the field with a Copy button that has this label. */
export const copyable = (page, name) => page.getByRole("group", { name, exact: true }).locator("code").first().textContent();
