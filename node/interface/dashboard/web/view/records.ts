// Loads and edits a site's records: goals, segments, annotations, shared links, alerts and email reports.

import { type Accessor, createEffect, createSignal, onCleanup } from "solid-js";
import { errorMessage, sitePath } from "../api/client";
import type { Kept } from "../api/types";
import { useClient } from "./session";

type Id<Kind extends keyof Kept> = Kept[Kind]["id"];

export interface Records<Kind extends keyof Kept> {
  /** The list is empty until it is loaded. */
  list: Accessor<Kept[Kind][]>;
  isLoaded: Accessor<boolean>;
  /** The error of the last attempt to load the list. */
  error: Accessor<string | null>;
  reload: () => void;
  /** Creates a record, or replaces the record with `id`. Returns the stored record. */
  save: (record: object, id?: Id<Kind>) => Promise<Kept[Kind]>;
  change: (id: Id<Kind>, fields: object) => Promise<Kept[Kind]>;
  remove: (id: Id<Kind>) => Promise<void>;
}

export function createRecords<Kind extends keyof Kept>(domain: Accessor<string>, kind: Kind): Records<Kind> {
  const client = useClient();
  const [stored, setStored] = createSignal<Kept[Kind][] | null>(null);
  const [error, setError] = createSignal<string | null>(null);
  const [track, reload] = createSignal(undefined, { equals: false });
  const list = (): Kept[Kind][] => stored() ?? [];
  let changes = 0;
  createEffect(() => {
    track();
    const changesBefore = changes;
    const controller = new AbortController();
    onCleanup(() => controller.abort());
    client.records(domain(), kind, controller.signal).then(
      (list) => {
        setError(null);
        // A list that was requested before a local change would hide that change.
        if (changes > changesBefore) reload();
        else setStored(list);
      },
      (cause) => controller.signal.aborted || setError(errorMessage(cause)),
    );
  });
  const store = (saved: Kept[Kind]): Kept[Kind] => {
    const at = list().findIndex((other) => other.id === saved.id);
    changes++;
    setStored(at < 0 ? [...list(), saved] : list().with(at, saved));
    return saved;
  };
  return {
    list,
    isLoaded: () => stored() !== null,
    error,
    reload: () => reload(),
    save: async (record, id) => store(await client.save(domain(), kind, record, id === undefined ? id : Number(id))),
    change: async (id, fields) => store(await client.change(domain(), kind, Number(id), fields)),
    remove: async (id) => {
      await client.request("DELETE", `${sitePath(domain())}/${kind}/${id}`);
      changes++;
      setStored(list().filter((other) => other.id !== id));
    },
  };
}
