// Runs an analysis for the period, filters and comparison of a report page.

import type { Accessor } from "solid-js";
import type { AnalysisKind, AnalysisOptions, AnalysisRequest, AnalysisResponse } from "../api/analyses";
import type { AnalysisScope } from "../api/generated";
import { fileName } from "../model/csv";
import { saveCsv } from "../view/download";
import type { QueryContext } from "../view/query_context";
import { createRequest, type Report } from "../view/report";
import { useClient } from "../view/session";

/** The part of the dashboard's state that analyses depend on. */
export interface AnalysisState {
  context: Accessor<QueryContext>;
  isReady: Accessor<boolean>;
  refresh: { refreshTick: Accessor<number> };
}

export interface Analysis<Kind extends AnalysisKind> extends Report<AnalysisRequest<Kind>, AnalysisResponse<Kind>> {
  /** Returns the analysis as CSV, or the empty string while there is nothing to fetch. */
  csv: () => Promise<string>;
  /** Saves the analysis as a CSV file. */
  download: () => Promise<void>;
}

/** `options` returns `null` while there is nothing to fetch. It may override the scope, such as `filters`. */
export function createAnalysis<Kind extends AnalysisKind>(
  kind: Kind,
  state: AnalysisState,
  options: Accessor<(AnalysisOptions<Kind> & Partial<AnalysisScope>) | null>,
  { isCompared = true } = {},
): Analysis<Kind> {
  const client = useClient();
  const request = (): AnalysisRequest<Kind> | null => {
    const { site_id, date_range, filters, compare } = state.context();
    const chosen = options();
    return chosen && { site_id, date_range, filters, ...(isCompared && compare && { compare }), ...chosen };
  };
  const csv = async (): Promise<string> => {
    const body = request();
    return body ? client.analysisCsv(kind, body) : "";
  };
  return {
    ...createRequest(request, (body, signal) => client.analyze(kind, body, signal), state.refresh.refreshTick, state.isReady),
    csv,
    download: async () => saveCsv(fileName(request() ?? state.context(), kind), await csv()),
  };
}

/** Returns the options of a request without its scope, which is the form that identifies a cell. */
export function optionsOf<Options>({ site_id, date_range, filters, compare, ...options }: AnalysisScope & Options): Options {
  return options as Options;
}
