// What is kept for a site: goals, segments, annotations, shared links, alerts, mailed reports.

import { type Accessor, createEffect, createSignal, onCleanup } from "solid-js";
import type { Kept } from "../api/types";
import { useClient } from "./session";

export interface Records<Kind extends keyof Kept> {
  list: Accessor<Kept[Kind][]>;
  /** Adds one, or changes the one of that id; gives it as it is kept. */
  save: (record: object, id?: number) => Promise<Kept[Kind]>;
  change: (id: number, fields: object) => Promise<Kept[Kind]>;
  remove: (id: number) => Promise<void>;
}

/** `pulse` asks for them again. */
export function createRecords<Kind extends keyof Kept>(domain: Accessor<string>, kind: Kind, pulse?: Accessor<number>): Records<Kind> {
  const client = useClient();
  const [kept, setKept] = createSignal<{ domain: string; list: Kept[Kind][] }>({ domain: "", list: [] });
  const list = (): Kept[Kind][] => (kept().domain === domain() ? kept().list : []);
  let changes = 0;
  createEffect(() => {
    const site = domain();
    const changesBefore = changes;
    pulse?.();
    const control = new AbortController();
    onCleanup(() => control.abort());
    // Reports tell of a node that does not answer; these stay away until the site is opened again.
    client.records(site, kind, control.signal).then(
      // A list that a change has overtaken would undo it until the next pulse.
      (list) => (pulse && changes > changesBefore) || setKept({ domain: site, list }),
      () => undefined,
    );
  });
  const keep = (saved: Kept[Kind]): Kept[Kind] => {
    const at = list().findIndex((other) => other.id === saved.id);
    changes++;
    setKept({ domain: domain(), list: at < 0 ? [...list(), saved] : list().with(at, saved) });
    return saved;
  };
  return {
    list,
    save: async (record, id) => keep(await client.save(domain(), kind, record, id)),
    change: async (id, fields) => keep(await client.change(domain(), kind, id, fields)),
    remove: async (id) => {
      await client.remove(domain(), kind, id);
      changes++;
      setKept({ domain: domain(), list: list().filter((other) => other.id !== id) });
    },
  };
}
