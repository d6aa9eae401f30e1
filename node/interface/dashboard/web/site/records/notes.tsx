// Lists, adds and removes the notes that mark days on a site's chart.

import { createSignal } from "solid-js";
import type { Annotation } from "../../api/types";
import { Field } from "../../kit/fields";
import { Form } from "../../kit/form";
import { Name } from "../../kit/layout";
import { Item } from "../../kit/paged";
import type { Day } from "../../model/dates";
import { days } from "../../model/format";
import { timeOf } from "../../model/notes";
import { Show } from "../../view/conditional";
import type { Records } from "../../view/records";
import { useClient } from "../../view/session";
import { RecordList, RemoveButton } from "./record_list";
import { recordsText } from "./text";

const text = recordsText.notes;
const charactersMax = 300;

export function NoteList(props: { notes: Records<"annotations">; timezone: string }) {
  const client = useClient();
  const dayOf = (note: Annotation): Day => timeOf(note, props.timezone).slice(0, 10);
  return (
    <RecordList records={props.notes} empty={text.none} compare={(a, b) => dayOf(b).localeCompare(dayOf(a))}>
      {(note) => (
        <Item
          title={<Name>{note().text}</Name>}
          detail={
            <>
              {days({ from: dayOf(note()), to: dayOf(note()) })}
              <Show when={/^https?:\/\//i.test(note().link ?? "") && note().link}>
                {(link) => (
                  <>
                    {" · "}
                    <a href={link()} rel="noopener noreferrer" target="_blank">
                      <Name>{link()}</Name>
                    </a>
                  </>
                )}
              </Show>
            </>
          }
        >
          <Show when={client.canEdit}>
            <RemoveButton name={note().text} onRemove={() => props.notes.remove(note().id)}>
              {text.removeHint}
            </RemoveButton>
          </Show>
        </Item>
      )}
    </RecordList>
  );
}

/** `day` is the initial day. */
export function NoteForm(props: { notes: Records<"annotations">; day: Day; onDone?: () => void }) {
  const [day, setDay] = createSignal(props.day);
  const [note, setNote] = createSignal("");
  const [link, setLink] = createSignal("");
  const add = async (): Promise<void> => {
    await props.notes.save({ at: day(), text: note().trim(), link: link().trim() || null });
    setNote("");
    setLink("");
    props.onDone?.();
  };
  return (
    <Form submit={text.add} onSubmit={add} disabled={!note().trim()}>
      <Field label={text.text} value={note()} onInput={setNote} maxlength={charactersMax} autocomplete="off" required autofocus />
      <Field label={text.day} type="date" value={day()} onInput={setDay} required />
      <Field label={text.link} type="url" placeholder="https://" value={link()} onInput={setLink} autocomplete="off" />
    </Form>
  );
}
