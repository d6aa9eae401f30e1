import { text } from "../text";
import { Show } from "./conditional";

/** The progress bar at the top of a card whose request is slow. */
export function Progress(props: { isSlow: boolean }) {
  return (
    <Show when={props.isSlow}>
      <div class="progress" role="progressbar" aria-label={text.app.stillLoading} data-testid="progress" />
    </Show>
  );
}
