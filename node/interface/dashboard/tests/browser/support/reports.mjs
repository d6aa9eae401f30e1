// Waits for the figures on a report page.

export const tile = (page, metric, text) =>
  page
    .getByTestId("headline-" + metric)
    .getByText(text, { exact: true })
    .waitFor();

export const row = (page, panel, name) => page.getByTestId("panel-" + panel).locator("tbody tr", { hasText: name });

/** Waits until a row has the expected text in each named column. */
export async function cells(row, expected) {
  for (const [column, text] of Object.entries(expected)) {
    const pattern = text.replace(/[$().+]/g, "\\$&").replaceAll(" ", "\\s");
    await row.locator(`[data-column=${column}]`, { hasText: new RegExp(`^${pattern}$`) }).waitFor();
  }
}

/** Returns the value and visitors of each row in a list. */
export async function listed(page, panel) {
  await row(page, panel).first().waitFor();
  return row(page, panel).evaluateAll((rows) =>
    rows.map((row) => [row.dataset.value, Number(row.querySelector("[data-column=visitors]").title.replaceAll(",", ""))]),
  );
}

export const openReport = (page, name) => page.locator(".appbar-tabs").getByRole("link", { name }).click();

/** Returns a file for `setInputFiles`. */
export const file = (name, content) => ({ name, mimeType: "application/octet-stream", buffer: Buffer.from(content) });

/** Returns the UTC date of an earlier day. */
export const daysAgo = (days) => new Date(Date.now() - days * 86_400_000).toISOString().slice(0, 10);
