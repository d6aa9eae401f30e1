// The options and the response of each analysis, by the part of its path after `/api/v2/`.

import type * as api from "./generated";

interface Analyses {
  funnel: [api.FunnelOptions, api.FunnelResponse];
  "funnel/suggestion": [api.SuggestionOptions, api.SuggestionResponse];
  journeys: [api.JourneysOptions, api.JourneysResponse];
  retention: [api.CohortsOptions, api.CohortsResponse];
  attribution: [api.AttributionOptions, api.AttributionResponse];
  changes: [api.ChangesOptions, api.ChangesResponse];
  segments: [api.SegmentsOptions, api.SegmentsResponse];
  experiment: [api.ExperimentOptions, api.ExperimentResponse];
  visits: [api.VisitsOptions, api.VisitsResponse];
}

export type AnalysisKind = keyof Analyses;
export type AnalysisOptions<Kind extends AnalysisKind> = Analyses[Kind][0];
export type AnalysisRequest<Kind extends AnalysisKind> = api.AnalysisScope & AnalysisOptions<Kind>;
export type AnalysisResponse<Kind extends AnalysisKind> = Analyses[Kind][1];
