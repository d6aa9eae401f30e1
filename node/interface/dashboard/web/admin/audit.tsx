// The log of administrative changes.

import type { AuditEntryDocument, AuditLogDocument } from "../api/generated";
import { Card, Name, Tag } from "../kit/layout";
import { createPaged, Item, PagedList } from "../kit/paged";
import { formatDateTime } from "../model/times";
import { useClient } from "../view/session";
import { adminText } from "./text";

const { audit: text } = adminText;

const pageSize = 50;
/** The number of entries that the node keeps. */
const entriesMax = 10_000;

/** Returns the explanation of an entry, starting with the names behind its ids. */
const details = ({ names = {}, who, why, refused }: AuditEntryDocument): string =>
  [...Object.entries(names).map(([id, name]) => `${id}: ${name}`), who, why, refused].filter(Boolean).join(" · ");

const matches = (entry: AuditEntryDocument, search: string): boolean =>
  `${entry.what}\n${details(entry)}`.toLowerCase().includes(search.toLowerCase());

export function AuditLog() {
  const client = useClient();
  // The API returns only the newest entries, so a search and a further page read the whole log.
  const list = createPaged(async ({ search, after }, signal) => {
    const limit = search || after !== null ? entriesMax : pageSize + 1;
    const { records } = await client.request<AuditLogDocument>("GET", "/api/v1/audit", { query: { limit }, signal });
    const found = records.filter((entry) => (after === null || entry.index < Number(after)) && matches(entry, search));
    return { items: found.slice(0, pageSize), next: found.length > pageSize ? found[pageSize - 1]?.index : null };
  });
  return (
    <Card title={adminText.sections.audit} hint={text.hint}>
      <PagedList list={list} empty={text.none} search={text.search}>
        {(entry) => (
          <Item
            title={
              <>
                <span class="audit-change" lang="en">
                  <Name>{entry.what}</Name>
                </span>
                {entry.refused !== null && <Tag tone="danger">{text.refused}</Tag>}
              </>
            }
            detail={<Name>{`${formatDateTime(entry.at)} · ${details(entry)}`}</Name>}
          />
        )}
      </PagedList>
    </Card>
  );
}
