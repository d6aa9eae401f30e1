// The dialog that lists a site's annotations. Administrators can add and remove them.

import { createSignal } from "solid-js";
import type { Annotation } from "../api/types";
import type { Day } from "../model/dates";
import { days } from "../model/format";
import { timeOf } from "../model/notes";
import { text } from "../text";
import { createAttempt } from "./attempt";
import { Show } from "./conditional";
import { Dialog } from "./dialog";
import { Entries } from "./entries";
import type { Records } from "./records";
import { useClient } from "./session";

const charactersMax = 300;

interface NotesProps {
  notes: Records<"annotations">;
  /** The last day of the chart, used as the default for a new annotation. */
  day: Day;
  timezone: string;
}

export function Notes(props: NotesProps) {
  const client = useClient();
  const [isOpen, setOpen] = createSignal(false);
  return (
    <>
      <Show when={client.canEdit || props.notes.list().length > 0}>
        <button type="button" class="quiet" data-testid="notes" onClick={() => setOpen(true)}>
          {text.notes.title}
        </button>
      </Show>
      <Show when={isOpen()}>
        <Dialog title={text.notes.title} onClose={() => setOpen(false)}>
          <List {...props} />
        </Dialog>
      </Show>
    </>
  );
}

function List(props: NotesProps) {
  const client = useClient();
  const { attempt, ErrorMessage } = createAttempt();
  const [day, setDay] = createSignal(props.day);
  const [noteText, setNoteText] = createSignal("");
  const [link, setLink] = createSignal("");
  const dayOf = (note: Annotation): Day => timeOf(note, props.timezone).slice(0, 10);
  const latestFirst = (): Annotation[] => props.notes.list().toSorted((a, b) => dayOf(b).localeCompare(dayOf(a)));
  const add = async (): Promise<void> => {
    await props.notes.save({ at: day(), text: noteText().trim(), link: link().trim() || null });
    setNoteText("");
    setLink("");
  };
  return (
    <form
      class="form"
      onSubmit={(event) => {
        event.preventDefault();
        void attempt(add);
      }}
    >
      <Show when={latestFirst().length > 0} fallback={<p class="muted">{text.notes.hint}</p>}>
        <Entries
          label={text.notes.title}
          each={latestFirst()}
          remove={(note) => text.notes.remove(note.text)}
          onRemove={client.canEdit ? (note) => void attempt(() => props.notes.remove(note.id)) : null}
        >
          {(note) => (
            <>
              <Show when={note.link} fallback={<span>{note.text}</span>}>
                {(link) => (
                  <a href={link()} rel="noopener noreferrer" target="_blank">
                    {note.text}
                  </a>
                )}
              </Show>
              <span class="muted">{days({ from: dayOf(note), to: dayOf(note) })}</span>
            </>
          )}
        </Entries>
      </Show>
      <Show when={client.canEdit}>
        <label>
          <span>{text.notes.day}</span>
          <input type="date" required value={day()} onInput={(event) => setDay(event.currentTarget.value)} />
        </label>
        <label>
          <span>{text.notes.text}</span>
          <input
            required
            autofocus
            maxlength={charactersMax}
            value={noteText()}
            onInput={(event) => setNoteText(event.currentTarget.value)}
          />
        </label>
        <label>
          <span>{text.notes.link}</span>
          <input type="url" placeholder="https://" value={link()} onInput={(event) => setLink(event.currentTarget.value)} />
        </label>
        <ErrorMessage />
        <div class="row">
          <button type="submit" class="primary" disabled={!noteText().trim()}>
            {text.notes.add}
          </button>
        </div>
      </Show>
    </form>
  );
}
