// The journeys page: the paths of visits from their start, or around a page or event.

import { createSignal } from "solid-js";
import { type Filter, filterLabel, readFilters, toApi, writeFilter } from "../../model/filters";
import { Show } from "../../view/conditional";
import type { ReportProps } from "../../view/dashboard_state";
import { FilterDialog } from "../../view/filter_dialog";
import { FilterChip } from "../../view/scope";
import { Choice } from "../controls";
import { choiceOption, listOption, setOptions } from "../options";
import { Card, Result } from "../parts";
import { createAnalysis } from "../request";
import { FlowDiagram } from "./diagram";
import { journeysText } from "./text";
import "./journeys.css";

const depths = [0, 1, 2, 3, 4, 5, 6];
const limits = [3, 6, 12, 25];
const kinds = ["all", "page", "event"] as const;

export default function JourneysPage(props: ReportProps) {
  const [isChoosing, setChoosing] = createSignal(false);
  const point = (): Filter | undefined => readFilters(listOption("point"))[0];
  const setPoint = (filter: Filter | null): void => setOptions({ point: filter && writeFilter(filter) });
  const before = (): number => (point() ? (choiceOption("before", depths) ?? 2) : 0);
  const after = (): number => choiceOption("after", depths) ?? (point() ? 2 : 4);
  const limit = (): number => choiceOption("rows", limits) ?? 6;
  const only = () => choiceOption("only", kinds) ?? "all";
  const journeys = createAnalysis("journeys", props.state, () => {
    const [filter, kind] = [point(), only()];
    return {
      before: before(),
      after: after(),
      limit: limit(),
      ...(filter && { point: toApi(filter) }),
      ...(kind !== "all" && { only: kind }),
    };
  });
  const controls = (
    <>
      <div class="flow-point">
        <Show
          when={point()}
          fallback={
            <button type="button" onClick={() => setChoosing(true)}>
              {journeysText.choose}
            </button>
          }
        >
          {(filter) => <FilterChip label={filterLabel(filter())} onEdit={() => setChoosing(true)} onRemove={() => setPoint(null)} />}
        </Show>
      </div>
      <Show when={point()}>
        <Choice label={journeysText.before} value={before()} values={depths} name={String} onChange={(before) => setOptions({ before })} />
      </Show>
      <Choice label={journeysText.after} value={after()} values={depths} name={String} onChange={(after) => setOptions({ after })} />
      <Choice label={journeysText.rows} value={limit()} values={limits} name={String} onChange={(rows) => setOptions({ rows })} />
      <Choice
        label={journeysText.only}
        isLabelHidden
        value={only()}
        values={kinds}
        name={(kind) => journeysText.kinds[kind]}
        onChange={(only) => setOptions({ only })}
      />
    </>
  );
  return (
    <>
      <Card title={journeysText.title} controls={controls} download={journeys.download}>
        <Result page={props} of={journeys} empty={({ visits }) => visits === 0 && journeysText.empty}>
          {(shown) => (
            <FlowDiagram
              {...shown}
              onCentre={({ kind, name }) =>
                setPoint({ operator: "is", dimension: kind === "page" ? "event:page" : "event:name", values: [name] })
              }
            />
          )}
        </Result>
      </Card>
      <Show when={isChoosing()}>
        <FilterDialog
          filter={point() ?? { operator: "is", dimension: "event:page", values: [] }}
          context={props.state.context()}
          others={[]}
          propertyKeys={props.state.profile().propertyKeys}
          onApply={setPoint}
          onClose={() => setChoosing(false)}
        />
      </Show>
    </>
  );
}
