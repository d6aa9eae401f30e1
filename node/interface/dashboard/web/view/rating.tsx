import type { Rating } from "../model/vitals";
import { text } from "../text";

/** Marks a rating by shape and colour. Its name is visible only if `isLabelled` is set. */
export function RatingMark(props: { rating: Rating; isLabelled?: boolean }) {
  return (
    <span class="rating" data-rating={props.rating} title={text.ratings[props.rating]}>
      <span classList={{ "visually-hidden": !props.isLabelled }}> {text.ratings[props.rating]}</span>
    </span>
  );
}
