// Loads and edits a site's records: goals, segments, annotations, shared links, alerts and email reports.

import { type Accessor, createEffect, createSignal, onCleanup } from "solid-js";
import type { Kept } from "../api/types";
import { useClient } from "./session";

export interface Records<Kind extends keyof Kept> {
  list: Accessor<Kept[Kind][]>;
  /** Creates a record, or replaces the record with `id`. Returns the stored record. */
  save: (record: object, id?: number) => Promise<Kept[Kind]>;
  change: (id: number, fields: object) => Promise<Kept[Kind]>;
  remove: (id: number) => Promise<void>;
}

/** The list is fetched again whenever `refreshTick` changes. */
export function createRecords<Kind extends keyof Kept>(
  domain: Accessor<string>,
  kind: Kind,
  refreshTick?: Accessor<number>,
): Records<Kind> {
  const client = useClient();
  const [stored, setStored] = createSignal<{ domain: string; list: Kept[Kind][] }>({ domain: "", list: [] });
  const list = (): Kept[Kind][] => (stored().domain === domain() ? stored().list : []);
  let changes = 0;
  createEffect(() => {
    const site = domain();
    const changesBefore = changes;
    refreshTick?.();
    const controller = new AbortController();
    onCleanup(() => controller.abort());
    // Errors are ignored, because the reports already display them. The list stays empty until it is fetched again.
    client.records(site, kind, controller.signal).then(
      // Discard a list that was requested before a local change, because it would hide that change until the next refresh.
      (list) => (refreshTick && changes > changesBefore) || setStored({ domain: site, list }),
      () => undefined,
    );
  });
  const store = (saved: Kept[Kind]): Kept[Kind] => {
    const at = list().findIndex((other) => other.id === saved.id);
    changes++;
    setStored({ domain: domain(), list: at < 0 ? [...list(), saved] : list().with(at, saved) });
    return saved;
  };
  return {
    list,
    save: async (record, id) => store(await client.save(domain(), kind, record, id)),
    change: async (id, fields) => store(await client.change(domain(), kind, id, fields)),
    remove: async (id) => {
      await client.remove(domain(), kind, id);
      changes++;
      setStored({ domain: domain(), list: list().filter((other) => other.id !== id) });
    },
  };
}
