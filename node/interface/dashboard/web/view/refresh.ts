// Decides when the dashboard's reports are fetched again.

import { type Accessor, createSignal, onCleanup } from "solid-js";
import type { Day, Range } from "../model/dates";

/** The minimum time between refreshes of reports about today. */
const liveMsMin = 5_000;
/** The minimum time between refreshes of a longer range that includes today. Its numbers change slowly and cost more. */
const longRangeMsMin = 60_000;

export interface Refresh {
  clock: Accessor<Date>;
  /** Changes when the reports about the present are due. */
  liveTick: Accessor<number>;
  /** Changes when the reports about the selected range are due. */
  refreshTick: Accessor<number>;
  /** Refreshes the reports that can still change, as soon as they are due. */
  request: () => void;
  /** Refreshes the selected range at once. */
  now: () => void;
}

/** While `isUrgent` is true, every request refreshes all reports at once. */
export function createRefresh(state: { isUrgent: Accessor<boolean>; range: Accessor<Range | null>; today: Accessor<Day> }): Refresh {
  const [clock, setClock] = createSignal(new Date());
  const [liveTick, setLiveTick] = createSignal(0);
  const [refreshTick, setRefreshTick] = createSignal(0);
  let [liveAt, rangeAt] = [Date.now(), Date.now()];
  let timer: ReturnType<typeof setTimeout> | undefined;
  const now = (): void => {
    rangeAt = Date.now();
    setRefreshTick((tick) => tick + 1);
  };
  const isRangeDue = (): boolean => {
    const [range, today] = [state.range(), state.today()];
    return range?.from === today || ((range?.to ?? today) >= today && Date.now() - rangeAt >= longRangeMsMin);
  };
  const request = (): void => {
    setClock(new Date());
    timer ??= setTimeout(
      () => {
        timer = undefined;
        liveAt = Date.now();
        setLiveTick((tick) => tick + 1);
        if (state.isUrgent() || isRangeDue()) now();
      },
      state.isUrgent() ? 0 : Math.max(0, liveAt + liveMsMin - Date.now()),
    );
  };
  const clockTimer = setInterval(() => setClock(new Date()), 60_000);
  onCleanup(() => {
    clearTimeout(timer);
    clearInterval(clockTimer);
  });
  return { clock, liveTick, refreshTick, request, now };
}
