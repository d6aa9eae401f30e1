// Generated from node/interface/api-model/openapi.json, which documents these types. Do not edit.

export type AccountLinkDocument = {
  creates_account: boolean;
  email: string | null;
  kind: AccountLinkKind;
  needs_totp: boolean;
  offer: InvitationOffer | null;
};

export type AccountLinkKind = "setup" | "sign_up" | "reset" | "second_factor" | "invitation" | "email_change" | "recipient";

export type AccountLinkResult = {
  site: string | null;
};

export type AccountLinkToken = {
  token: string;
};

export type AccountLinkUse = {
  email?: string | null;
  language?: UserLanguage;
  name?: string | null;
  password?: string | null;
  token: string;
  totp?: string | null;
};

export type AccountPatch = {
  language?: UserLanguage | null;
  name?: string | null;
};

export type AccountSessionDocument = {
  created: ApiTime;
  current: boolean;
  expires: ApiTime;
  id: number;
  user_agent: string;
};

export type AccountSessionList = {
  sessions: AccountSessionDocument[];
};

export type ActiveBuildDocument = BuildDocument & {
  generation: number;
  is_paused: boolean;
  label: string;
  site: string;
  why: BuildReason;
};

export type Aggregation = "sum" | "distinct" | "mean" | "rate" | "share" | "percentile";

export type AlertDocument = RecordOrigin & NotifierActivity & {
  change_percent_min: number;
  currency: string | null;
  filters: StatsFilter[];
  interval: BucketInterval;
  mail: string[];
  metric: string;
  muted: MuteSetting;
  name: string;
  on: AlertTrigger;
  silence_minutes: number;
  webhook: string | null;
  webhook_format?: WebhookBodyFormat;
  webhook_secret?: string;
};

export type AlertList = {
  alerts: AlertDocument[];
};

export type AlertTrigger = "drop" | "spike" | "silence";

export type AnalysisCell = {
  bucket?: number | null;
  dropped?: boolean;
  left_site?: boolean;
  options: FunnelOptions;
  report: "funnel";
  step: number;
  value?: string | null;
  went_to?: JourneyPoint | null;
} | {
  depth: number;
  options: JourneysOptions;
  point?: JourneyPoint | null;
  report: "journeys";
} | {
  cohort?: string | null;
  offset: number;
  options: CohortsOptions;
  purchase?: number | null;
  report: "retention";
  value?: string | null;
} | {
  model: AttributionModel;
  options: AttributionOptions;
  report: "attribution";
  value: string;
} | {
  converted?: boolean;
  options: ExperimentOptions;
  report: "experiment";
  value: string;
};

export type AnalysisInterval = "hour" | "day" | "week" | "month";

export type AnalysisMetadata = {
  as_of: string;
  comparison_date_range: [string, string] | null;
  date_range: [string, string];
  expired_before?: string;
  generation: number;
  is_fresh: boolean;
  notes?: string[];
  pending_late: number;
  session: string;
  timezone: string;
  unlisted_events: number;
};

export type AnalysisScope = {
  compare?: DateRangeSpec | null;
  date?: string | null;
  date_range: DateRangeSpec;
  filters?: StatsFilter[];
  generation?: number | null;
  session?: string | null;
  site_id: string;
};

export type AnnotationDocument = RecordOrigin & {
  at: string;
  link: string | null;
  text: string;
};

export type AnnotationList = {
  annotations: AnnotationDocument[];
};

export type AnomalyCauseDocument = {
  dimension: string;
  filters?: StatsFilter[];
  name: string;
  share: number;
  usual: number | null;
  value: number;
};

export type AnomalyDirection = "drop" | "spike";

export type AnomalyDocument = {
  direction: AnomalyDirection;
  expected: number;
  lower: number;
  reason: string;
  rows?: AnomalyCauseDocument[];
  time: string;
  upper: number;
  value: number;
};

export type ApiTime = string;

export type ArchiveCheckDocument = {
  objects: ObjectCheckDocument[];
  wrong: number;
};

export type ArchiveDocument = {
  groups: GroupArchiveDocument[];
  has_repeated_rows?: boolean;
  is_reached: boolean;
  location: string | null;
};

export type ArchiveHealthDocument = {
  failure: string | null;
  is_reached: boolean;
  location: string | null;
};

export type ArchiveObjectDocument = {
  bytes: number;
  first_index: number;
  from: ApiTime;
  last_index: number;
  path: string;
  rows: number;
  table: string | null;
  to: ApiTime;
};

export type ArchiveRepair = {
  accept_loss?: boolean;
  from?: string | null;
};

export type ArchiveRepairDocument = {
  files: LostFileDocument[];
};

export type ArchiveRunDocument = {
  copies: number;
  failures: number;
  merges: number;
  seals: number;
  visits: number;
};

export type AttributionCredit = {
  conversions: number;
  revenue: MoneyCell[];
};

export type AttributionModel = "first_touch" | "last_touch" | "last_non_direct" | "linear";

export type AttributionOptions = {
  conversion?: StatsFilter | null;
  dimension?: string | null;
  limit?: number | null;
  lookback_days?: number | null;
};

export type AttributionRequest = AnalysisScope & AttributionOptions;

export type AttributionResponse = AttributionResult & {
  comparison: AttributionResult | null;
  meta: AnalysisMetadata;
};

export type AttributionResult = {
  multi_touch_conversions: number;
  rows: AttributionRow[];
  total: AttributionCredit;
};

export type AttributionRow = {
  first_touch: AttributionCredit;
  label: string;
  last_non_direct: AttributionCredit;
  last_touch: AttributionCredit;
  linear: AttributionCredit;
};

export type AuditEntryDocument = {
  at: ApiTime;
  index: number;
  names?: Record<string, string>;
  refused: string | null;
  what: string;
  who: string;
  why: string;
};

export type AuditLogDocument = {
  records: AuditEntryDocument[];
};

export type AuthorityDocument = {
  fingerprint: string;
  nodes: number[];
};

export type BackfillsDocument = {
  building: number;
  refused: number;
  sites: SiteBackfillDocument[];
  waiting: number;
};

export type BackupDocument = {
  began: ApiTime;
  bytes: number;
  error: string | null;
  finished: ApiTime | null;
  groups: GroupBackupDocument[];
  groups_wanted: number;
  name: string;
  new_bytes: number;
  new_parts: number;
  parts: number;
  state: BackupPhase;
  to: string;
  warnings?: string[];
};

export type BackupPhase = "running" | "finished" | "failed";

export type BeforeAndAfter = {
  after: number | null;
  before: number | null;
};

export type BucketInterval = "hour" | "day";

export type BuildDocument = {
  events: number;
  is_complete: boolean;
  progress: number;
  replicas: ReplicaBuildDocument[];
};

export type BuildReason = "rules" | "erasure" | "upgrade";

export type BundledListDocument = {
  list: string;
  package: string;
  published: string;
  version: string;
};

export type CallerScope = "read" | "write" | "admin" | "link" | "account";

export type CatalogDocument = {
  dimensions: DimensionDocument[];
  metrics: MetricDocument[];
};

export type ChangeCause = ChangeFigures & {
  dimensions: string[];
  effect: number;
  filters: StatsFilter[];
  kind: ChangeKind;
  label: string;
  share: number | null;
  values: string[];
};

export type ChangeFigures = {
  purchases: BeforeAndAfter | null;
  value: BeforeAndAfter;
  visitors: BeforeAndAfter;
};

export type ChangeKind = "volume" | "rate";

export type ChangedNodeDocument = RingNodeDocument & {
  warnings?: string[];
};

export type ChangesOptions = {
  baseline?: DateRangeSpec[];
  currency?: string | null;
  metric?: string | null;
};

export type ChangesRequest = AnalysisScope & ChangesOptions;

export type ChangesResponse = ChangesResult & {
  comparison: ChangesResult | null;
  meta: AnalysisMetadata;
};

export type ChangesResult = {
  causes: ChangeCause[];
  currency: string | null;
  is_significant: boolean;
  metric: string;
  rate_effect: number;
  summary: string;
  total: ChangeFigures;
  visits_since: string | null;
  volume_effect: number;
};

export type CohortBasis = "first_visit" | "first_order";

export type CohortRow = {
  customers: number;
  eligible: number[];
  label: string;
  people: number;
  purchases: number;
  repeat_customers: number;
  returned: number[];
  revenue: MoneyCell[];
  revenue_per_customer: MoneyCell[];
};

export type CohortsOptions = {
  cohort?: CohortBasis | null;
  dimension?: string | null;
  interval?: AnalysisInterval | null;
  limit?: number | null;
};

export type CohortsRequest = AnalysisScope & CohortsOptions;

export type CohortsResponse = CohortsResult & {
  comparison: CohortsResult | null;
  meta: AnalysisMetadata;
};

export type CohortsResult = {
  breakdown: CohortRow[];
  cohorts: CohortRow[];
  total: CohortRow;
  unidentified: number;
};

export type ComparedSegment = {
  label: string;
  metrics: (MetricCell | null)[];
  trend: SegmentBucket[];
};

export type CreatedKey = KeyDocument & {
  secret: string;
};

export type CurrencyRatesDocument = {
  currency: string;
  days: number;
  first_day: string;
  last_day: string;
  rate: string;
};

export type CursorLine = {
  cursor: string;
};

export type DateRangeSpec = string | [string, string];

export type DeletedSiteDocument = {
  deleted: ApiTime;
  domain: string;
  id: TextId;
  restorable_until: ApiTime;
};

export type DeletedSiteList = {
  sites: DeletedSiteDocument[];
};

export type DeliveryDocument = {
  attempts: number;
  due: string | null;
  error: string | null;
  state: DeliveryOutcome;
  to: string;
};

export type DeliveryOutcome = "waiting" | "sent" | "failed" | "cancelled";

export type DiffDocument = {
  after: number;
  before: number;
  dimensions: string[];
  drops_not_kept?: number;
  metrics: string[];
  rows: DiffRow[];
};

export type DiffRow = {
  after: (MetricCell | null)[] | null;
  before: (MetricCell | null)[] | null;
  dimensions: string[];
  is_changed: boolean;
};

export type DimensionDocument = {
  description: string;
  label: string;
  name: string;
  scope: DimensionScope;
  values: DimensionValues;
};

export type DimensionScope = "time" | "event" | "item" | "visit";

export type DimensionValues = "text" | "integer" | "optional_integer" | "date" | "date_time";

export type DomainClaim = {
  domain: string;
};

export type DomainClaimDocument = {
  dns_name: string;
  file_url: string;
  token: string;
};

export type DroppedEventDocument = {
  error?: string;
  position: number;
  reason: string;
};

export type EmailChange = {
  email: string;
  password?: string | null;
  totp?: string | null;
};

export type EmailLinkRequest = {
  email: string;
  language?: UserLanguage;
};

export type EmailPeriod = "week" | "month";

export type EmailReportDocument = RecordOrigin & NotifierActivity & {
  every: EmailPeriod;
  filters: StatsFilter[];
  mail: string[];
  muted: MuteSetting;
  name: string;
};

export type EmailReportList = {
  reports: EmailReportDocument[];
};

export type ErasureDocument = {
  asked: ApiTime;
  built: number | null;
  done: ApiTime | null;
  id: string;
  left_to_you: string[];
  linked_visitors: number;
  nodes: NodePurgeDocument[];
  reason: string | null;
  site: string;
  state: ErasurePhase;
  until: ApiTime | null;
  what: ErasureKind;
};

export type ErasureKind = "visitor" | "user" | "site";

export type ErasureList = {
  erasures: ErasureDocument[];
};

export type ErasurePhase = "looking" | "waiting" | "building" | "clearing" | "done" | "refused";

export type ErrorBody = {
  code?: ErrorCode;
  error: string;
  kind: string;
};

export type ErrorCode = "wrong_password" | "totp_required" | "wrong_totp" | "link_password_required" | "too_many_attempts" | "sign_in_again" | "weak_password" | "invalid_email" | "email_taken" | "invalid_link" | "wrong_recipient" | "sign_up_closed" | "no_mail" | "last_owner" | "team_has_sites" | "domain_taken" | "domain_not_proved" | "limit_reached" | "sso_required" | "not_shared";

export type EventBatchBody = {
  events: EventInput[];
  site: string;
};

export type EventBatchReceipt = {
  accepted: number;
  dropped: DroppedEventDocument[];
  dropped_by_reason: Record<string, number>;
  duplicate: number;
  left_out?: IgnoredFieldsDocument[];
  pending: number;
};

export type EventChunkReceipt = {
  accepted: number;
  dropped: Record<string, number>;
  duplicates: number;
  errors: LineProblemDocument[];
  format: string;
  ignored_columns: string[];
  import: string | null;
  next: NextChunkDocument | null;
  warnings: LineProblemDocument[];
};

export type EventDocument = {
  event: LoggedEventDocument | null;
  id: string;
  index: number | null;
  reason: string | null;
  verdict: string;
  visit: EventVisitDocument | null;
};

export type EventInput = {
  consent?: boolean | null;
  engaged_ms?: number | null;
  id?: string | null;
  interactive?: boolean | null;
  ip?: string | null;
  items?: ItemInput[] | null;
  language?: string | null;
  name: string;
  order?: OrderInput | null;
  order_id?: unknown;
  presence?: string | null;
  props?: Record<string, unknown> | null;
  referrer?: string | null;
  revenue?: RevenueInput | null;
  screen_width?: number | null;
  scroll_depth?: number | null;
  search_term?: string | null;
  time?: unknown;
  title?: string | null;
  url?: string | null;
  user_agent?: string | null;
  user_id?: string | null;
  visitor?: string | null;
  vitals?: PageSpeedInput | null;
};

export type EventLine = {
  anonymous?: boolean;
  browser?: string;
  browser_version?: string;
  channel?: string;
  city?: string;
  counted_currency?: string;
  counted_name?: string;
  counted_person?: string;
  counted_revenue?: string;
  counted_visitor?: string;
  country?: string;
  device?: string;
  drop_reason?: string;
  engaged_ms?: number;
  follows_user?: boolean;
  hostname: string;
  id: string;
  interactive: boolean;
  items?: ItemDocument[];
  language?: string;
  lasting_visitor?: boolean;
  name: string;
  order_details?: string;
  order_id?: string;
  os?: string;
  os_version?: string;
  page: string;
  presence?: string;
  props?: Record<string, string>;
  received: ApiTime;
  referrer?: string;
  region?: string;
  revenue?: RevenueDocument;
  screen?: string;
  scroll_depth?: number;
  search_term?: string;
  sent_name?: string;
  site: string;
  source?: string;
  time: ApiTime;
  title?: string;
  trusted?: boolean;
  user_id?: string;
  utm_campaign?: string;
  utm_content?: string;
  utm_medium?: string;
  utm_source?: string;
  utm_term?: string;
  verdict: string;
  visitor: string;
  visitor_previous?: string;
  vitals?: PageSpeedDocument;
};

export type EventVisitDocument = {
  first: ApiTime;
  last: ApiTime;
  visitor: string;
};

export type ExperimentOptions = {
  control?: string | null;
  conversion?: StatsFilter | null;
  property: string;
};

export type ExperimentRequest = AnalysisScope & ExperimentOptions;

export type ExperimentResponse = ExperimentResult & {
  comparison: ExperimentResult | null;
  meta: AnalysisMetadata;
};

export type ExperimentResult = {
  mixed_visitors: number;
  variants: ExperimentVariant[];
};

export type ExperimentVariant = {
  conversions: number;
  difference: RateInterval | null;
  is_significant: boolean;
  label: string;
  rate: RateInterval;
  revenue: MoneyCell[];
  visitors: number;
};

export type ExplainSelection = boolean | string;

export type FinishedImport = {
  line: number;
};

export type ForecastAccuracy = {
  naive_relative: number;
  relative: number;
};

export type ForecastBucket = {
  expected: number;
  lower: number;
  time: string;
  upper: number;
  value?: number;
};

export type ForecastDocument = {
  currency: string | null;
  error: ForecastAccuracy | null;
  forecast: ForecastBucket[];
  interval: BucketInterval;
  is_fresh: boolean;
  level: number;
  metric: string;
  odd: AnomalyDocument[];
  other_currencies?: string[];
  past: ForecastBucket[];
  season: number | null;
  unavailable: ForecastObstacle | null;
};

export type ForecastObstacle = {
  buckets: number;
  buckets_min: number;
  message: string;
  reason: "too_little_history";
} | {
  message: string;
  reason: "too_sparse";
};

export type ForecastRequestBody = {
  currency?: string | null;
  date_range: DateRangeSpec;
  explain?: ExplainSelection;
  filters?: StatsFilter[];
  horizon?: number | null;
  interval?: BucketInterval;
  metric: string;
  site_id: string;
};

export type FunnelDocument = RecordOrigin & {
  consecutive: boolean;
  name: string;
  steps: StatsFilter[];
  within_seconds: number | null;
};

export type FunnelExit = JourneyPoint & {
  visitors: number;
};

export type FunnelList = {
  funnels: FunnelDocument[];
};

export type FunnelOptions = {
  consecutive?: boolean;
  dimension?: string | null;
  interval?: AnalysisInterval | null;
  limit?: number | null;
  steps: StatsFilter[];
  within_seconds?: number | null;
};

export type FunnelRequest = AnalysisScope & FunnelOptions;

export type FunnelResponse = FunnelResult & {
  comparison: FunnelResult | null;
  meta: AnalysisMetadata;
};

export type FunnelResult = {
  breakdown: FunnelRow[];
  steps: FunnelStep[];
  trend: FunnelRow[];
};

export type FunnelRow = {
  label: string;
  visitors: number[];
};

export type FunnelStep = {
  conversion_rate: number | null;
  dropped: number;
  label: string;
  left_site: number;
  mean_seconds: number | null;
  median_seconds: number | null;
  open?: number;
  step_rate: number | null;
  visitors: number;
  went_to: FunnelExit[];
};

export type GenerationDocument = {
  created?: ApiTime;
  generation: number;
  label: string;
  rules_bytes?: number;
};

export type GenerationsDocument = {
  former: GenerationDocument | null;
  next: NextGenerationDocument | null;
  serving: GenerationDocument;
  site: string;
};

export type GoalDocument = {
  event: string | null;
  id: TextId;
  made_by: string | null;
  name: string;
  page: string | null;
  since: ApiTime;
};

export type GoalList = {
  goals: GoalDocument[];
};

export type GoogleErrorBody = {
  error: GoogleErrorStatus;
};

export type GoogleErrorStatus = {
  code: number;
  message: string;
  status: string;
};

export type GroupArchiveDocument = {
  group: number;
  objects: ArchiveObjectDocument[];
  sealed: number | null;
  settled: number | null;
  unsealed: number | null;
};

export type GroupBackupDocument = {
  as_of: ApiTime;
  bytes: number;
  group: number;
  index: number;
  parts: number;
};

export type GroupHashesDocument = {
  building: string[];
  group: number;
  index: number;
  sites: Record<string, string>;
};

export type GroupMirrorDocument = {
  failure: string | null;
  group: number;
  lag: number;
  sites_left: number;
  sites_waiting?: number;
  through: number;
};

export type GroupMoveDocument = {
  from: number[];
  group: number;
  last: number | null;
  nodes: MoveTargetDocument[];
  to: number[];
};

export type GuestReport = "pages" | "sources" | "locations" | "devices" | "audience" | "goals" | "products" | "properties" | "search_terms" | "funnels" | "retention" | "realtime" | "forecast" | "annotations";

export type GuestScope = {
  hide_sales?: boolean;
  reports?: GuestReport[];
  segment?: number | null;
};

export type HealthDocument = {
  ingest?: string;
  status: string;
};

export type HealthFindingDocument = {
  kind: "well";
  nodes: number;
  replicas: number;
} | {
  can_spare_one: boolean;
  groups_all: number;
  groups_stopped: number;
  kind: "silent";
  nodes: number[];
  nodes_all: number;
} | {
  is_refused: boolean;
  kind: "disk_full";
  nodes: number[];
} | {
  groups: number;
  groups_all: number;
  kind: "few_replicas";
} | {
  groups: number;
  kind: "unsettled";
} | {
  files: number;
  kind: "spooled";
  nodes: number[];
} | {
  files: number;
  kind: "archive_copying";
  nodes: number[];
} | {
  files: number;
  kind: "archive_lost";
  nodes: number[];
} | {
  groups: number[];
  kind: "store_damaged";
  nodes: number[];
} | {
  kind: "log_damaged";
  nodes: number[];
} | {
  kind: "unreachable";
  nodes: number[];
} | {
  groups: number[];
  kind: "replicas_differ";
} | {
  kind: "sites_fail";
  nodes: number[];
  sites: number;
} | {
  groups: number[];
  kind: "time_ahead";
} | {
  hours: number;
  kind: "backup_late";
} | {
  groups: number[];
  kind: "zone_risk";
  zone: string;
} | {
  kind: "mirror_fails";
  nodes: number[];
  nodes_all: number;
  reason: string;
} | {
  kind: "archive_fails";
  nodes: number[];
  nodes_all: number;
  reason: string;
};

export type HealthSummaryDocument = {
  also: string[];
  condition: string;
  exit_code: number;
  findings?: HealthFindingDocument[];
  text: string;
};

export type Holding = {
  ends: boolean;
  id: number;
  kind: HoldingKind;
  name: string;
  person: string;
  site: string;
};

export type HoldingKind = "role" | "team_role" | "key" | "write_key" | "link" | "report" | "alert";

export type HoldingList = {
  holdings: Holding[];
};

export type IgnoredEventsDocument = {
  detail: string | null;
  events: number;
  last: ApiTime;
  reason: string;
};

export type IgnoredFieldsDocument = {
  parts: string[];
  position: number;
};

export type ImportChunkReceipt = {
  accepted: number;
  dropped: Record<string, number>;
  duplicates: number;
  first_unread: UnparsedLineDocument | null;
  form: string | null;
  other_hosts: Record<string, number>;
};

export type ImportDocument = {
  count: number;
  format: string;
  from: ApiTime | null;
  id: string;
  kind: ImportedFileKind;
  name: string;
  started: ApiTime;
  state: ImportState;
  to: ApiTime | null;
  undo_error: string | null;
};

export type ImportList = {
  imports: ImportDocument[];
};

export type ImportPositionDocument = {
  hash: string;
  line: number;
};

export type ImportReference = {
  site: string;
  source: string;
};

export type ImportState = "unfinished" | "finished" | "undoing" | "undone";

export type ImportedFileKind = "events" | "access_log" | "plausible" | "ga4";

export type IngestProblemsDocument = {
  drops_not_kept: number;
  left_out: Record<string, number>;
  overlooked_proxies: string[];
};

export type InvitationDocument = {
  email: string | null;
  expires: ApiTime;
  id: number;
  role: MemberRole;
  transfer: boolean;
  url?: string;
};

export type InvitationList = {
  invitations: InvitationDocument[];
};

export type InvitationOffer = {
  invited_by: string | null;
  role: MemberRole;
  site: string | null;
  team: string | null;
  transfer: boolean;
};

export type ItemDocument = {
  category?: string;
  id?: string;
  name?: string;
  price?: string;
  quantity: number;
  variant?: string;
};

export type ItemInput = {
  category?: string | null;
  id?: unknown;
  name?: string | null;
  price?: unknown;
  quantity?: number | null;
  variant?: string | null;
};

export type JoinTokenDocument = {
  expires: ApiTime;
  id: TextId;
  name: string;
  token: string;
};

export type JourneyLink = {
  from: number;
  to: number;
  visits: number;
};

export type JourneyNode = {
  depth: number;
  entries: number;
  exits: number;
  point: JourneyPoint | null;
  visits: number;
};

export type JourneyPoint = {
  kind: PointKind;
  name: string;
};

export type JourneysOptions = {
  after?: number | null;
  before?: number | null;
  limit?: number | null;
  only?: PointKind | null;
  point?: StatsFilter | null;
};

export type JourneysRequest = AnalysisScope & JourneysOptions;

export type JourneysResponse = JourneysResult & {
  comparison: JourneysResult | null;
  meta: AnalysisMetadata;
};

export type JourneysResult = {
  links: JourneyLink[];
  nodes: JourneyNode[];
  visits: number;
};

export type KeyDocument = {
  created: ApiTime;
  expires: ApiTime | null;
  id: TextId;
  last_used: ApiTime | null;
  name: string;
  parent: TextId | null;
  revoked: boolean;
  scope: CallerScope;
  site: string | null;
};

export type KeyPage = {
  keys: KeyDocument[];
  next: string | null;
};

export type LastBackupDocument = {
  age_seconds: number;
  name: string;
  to: string;
};

export type LatestBackup = {
  backup: BackupDocument | null;
};

export type LatestVerification = {
  verification: VerificationDocument | null;
};

export type LeftOutCount = {
  count: number;
  explanation: string;
  is_events: boolean;
  reason: string;
};

export type LineProblemDocument = {
  cause: string;
  line: number;
};

export type LinkDocument = RecordOrigin & {
  expires: ApiTime | null;
  has_password?: boolean;
  name: string;
  scope?: GuestScope;
  url?: string;
  warning?: string;
};

export type LinkList = {
  links: LinkDocument[];
};

export type LocalGroupDocument = {
  applied: number | null;
  checkpoints: number;
  dirty_age_ms: number;
  events: number;
  failure: string | null;
  floor: number | null;
  group: number;
  is_leader: boolean;
  late_age_ms: number;
  leader: number | null;
  poisoned_entries: number;
  purged: number | null;
  sites_active: number;
  sites_dirty: number;
  sites_failing: number;
  stamp: ApiTime;
  write_amplification: number | null;
};

export type LoggedEventDocument = {
  hostname: string;
  name: string;
  page: string;
  received: ApiTime;
  time: ApiTime;
};

export type LostFileDocument = ArchiveObjectDocument & {
  outcome: LostFileOutcome;
  sites: number;
};

export type LostFileOutcome = "restored" | "given_up" | "lost";

export type MemberDocument = {
  email: string;
  email_confirmed: boolean;
  id: number;
  name: string;
  role: MemberRole;
  since: ApiTime;
};

export type MemberPage = {
  members: MemberDocument[];
  next: string | null;
};

export type MemberRole = "viewer" | "editor" | "owner";

export type MembershipState = "joining" | "active" | "draining" | "left";

export type MetadataReplicaDocument = {
  applied: number | null;
  floor: number | null;
  leader: number | null;
  purged: number | null;
  term: number;
  voters: number[];
};

export type MetricCell = number | MoneyCell | MoneyCell[];

export type MetricDocument = {
  aggregation: Aggregation;
  description: string;
  is_lower_better: boolean;
  label: string;
  name: string;
  numerator: string | null;
  scope: MetricScope;
  unit: MetricUnit;
};

export type MetricEstimate = {
  metric: string;
  relative_standard_error: number;
};

export type MetricScope = "event" | "visit" | "page" | "goal" | "order" | "item";

export type MetricUnit = "count" | "number" | "score" | "percent" | "seconds" | "milliseconds" | "money";

export type MirrorDocument = {
  error: string | null;
  groups: GroupMirrorDocument[];
  keyspace: string;
  nodes: string[];
  state: string;
};

export type MoneyCell = {
  currency: string;
  long: string;
  short: string;
  value: number;
};

export type MoveTargetDocument = {
  matched: number | null;
  node: number;
  percent: number | null;
  voter: boolean;
};

export type MuteChange = {
  muted: MuteSetting;
};

export type MuteSetting = boolean | string;

export type NewAlert = {
  change_percent_min?: number;
  currency?: string | null;
  filters?: StatsFilter[];
  interval?: BucketInterval;
  mail?: string[];
  metric?: string;
  muted?: MuteSetting;
  name: string;
  on: AlertTrigger;
  silence_minutes?: number;
  webhook?: string | null;
  webhook_format?: WebhookBodyFormat | null;
};

export type NewAnnotation = {
  at: string;
  link?: string | null;
  text: string;
};

export type NewApiKey = {
  expires_days?: number | null;
  expires_unix_ms?: number | null;
  name?: string;
  scope: string;
  site?: string | null;
};

export type NewBackup = {
  to: string;
};

export type NewEmailReport = {
  every: EmailPeriod;
  filters?: StatsFilter[];
  mail: string[];
  muted?: MuteSetting;
  name: string;
};

export type NewErasure = {
  user?: string | null;
  visitor?: string | null;
};

export type NewFunnel = {
  consecutive?: boolean;
  name: string;
  steps: StatsFilter[];
  within_seconds?: number | null;
};

export type NewGoal = {
  event?: string | null;
  name: string;
  page?: string | null;
};

export type NewInvitation = {
  email?: string | null;
  language?: UserLanguage;
  role: MemberRole;
  transfer?: boolean;
};

export type NewJoinToken = {
  expires_hours?: number | null;
  name?: string;
};

export type NewMember = {
  email: string;
  role: MemberRole;
};

export type NewReprocess = {
  from?: string | null;
  label?: string;
  rules?: string | null;
};

export type NewSegment = {
  filters: StatsFilter[];
  name: string;
};

export type NewSharedLink = {
  expires_days?: number | null;
  name: string;
  password?: string | null;
  scope?: GuestScope | null;
};

export type NewSignInLink = {
  site?: string | null;
};

export type NewSite = {
  domain: string;
  team?: number | null;
  timezone?: string;
};

export type NewSource = {
  public_id: string;
  secret?: string | null;
  vendor: SourceVendor;
};

export type NewUser = {
  email: string;
  name?: string;
  operator?: boolean;
  password?: string | null;
};

export type NextChunkDocument = {
  cursor: string;
  offset: number;
};

export type NextGenerationDocument = GenerationDocument & BuildDocument & {
  is_paused: boolean;
};

export type NodeFeature = "forecast" | "mail";

export type NodePurgeDocument = {
  archive: ApiTime | null;
  log: ApiTime | null;
  mirror: ApiTime | null;
  node: TextId;
  spool: ApiTime | null;
  state: ApiTime | null;
  store: ApiTime | null;
  waits_for_free_bytes?: number;
};

export type NodeUsageDocument = {
  bytes_in_flight: number;
  cluster: string;
  commit: string;
  id: number;
  kept_log_bytes: number;
  keys: number;
  log_bytes: number;
  sites: number;
  store_bytes: number;
  write_amplification: number | null;
};

export type NotificationDocument = {
  at: string;
  deliveries: DeliveryDocument[];
  id: string;
  reason: string;
};

export type NotifierActivity = {
  covered_until: string | null;
  notices: NotificationDocument[];
  problem: string | null;
  state: NotifierState;
  unconfirmed?: string[];
};

export type NotifierState = "ok" | "firing" | "muted" | "paused";

export type ObjectCheckDocument = ArchiveObjectDocument & {
  error: string | null;
  is_replaced: boolean;
};

export type OrderInput = {
  coupon?: string | null;
  discount?: unknown;
  other_ids?: string[] | null;
  refunded?: unknown;
  shipping?: unknown;
  status?: string | null;
  tax?: unknown;
  updated_at?: unknown;
};

export type OverviewFigures = {
  sales: Record<string, number>;
  visitors: number;
};

export type OverviewPage = {
  next: string | null;
  sites: SiteOverview[];
};

export type PageSpeedDocument = {
  cls?: number;
  inp?: number;
  lcp?: number;
};

export type PageSpeedInput = {
  cls?: number | null;
  inp?: number | null;
  lcp?: number | null;
};

export type PartitionsChange = {
  count?: number | null;
  site?: string | null;
};

export type PartitionsDocument = {
  count: number;
  split: SplitDocument | null;
  target: number;
};

export type PasswordChange = {
  new_password: string;
  password?: string | null;
  totp?: string | null;
};

export type PasswordLinkDocument = {
  expires: ApiTime;
  url: string;
};

export type PlausibleErrorBody = {
  errors: Record<string, string[]>;
};

export type PlausibleEventBody = {
  consent?: boolean | null;
  domain?: string | null;
  e?: number | null;
  hashMode?: boolean | null;
  id?: string | null;
  interactive?: boolean | null;
  items?: ItemInput[] | null;
  l?: string | null;
  name: string;
  order?: OrderInput | null;
  order_id?: unknown;
  presence?: string | null;
  props?: Record<string, unknown> | null;
  referrer?: string | null;
  revenue?: RevenueInput | null;
  sd?: number | null;
  search_term?: string | null;
  title?: string | null;
  url: string;
  user_id?: string | null;
  visitor?: string | null;
  vitals?: PageSpeedInput | null;
  w?: number | null;
};

export type PointKind = "page" | "event";

export type QuotaDocument = {
  limits: QuotaLimits;
  overrides: QuotaLimits;
  site: string | null;
};

export type QuotaLimits = {
  audit_records?: number | null;
  changes_per_minute?: number | null;
  erasures?: number | null;
  events_per_month?: number | null;
  events_per_second?: number | null;
  import_chunks?: number | null;
  keys?: number | null;
  may_claim_domains?: boolean | null;
  notifications_per_hour?: number | null;
  realtime_streams?: number | null;
  record_bytes?: number | null;
  reports?: number | null;
  retention_days?: number | null;
  sign_in_links?: number | null;
  sites?: number | null;
  sql_connections?: number | null;
  sql_statements?: number | null;
  subscriptions?: number | null;
  suspended?: boolean | null;
};

export type RateInterval = {
  high: number;
  low: number;
  value: number;
};

export type RatesDocument = {
  currencies: CurrencyRatesDocument[];
  days: number;
  first_day: string | null;
  last_day: string | null;
};

export type RatesReceipt = {
  added: number;
  changed: number;
  table: RatesDocument;
  unchanged: number;
};

export type RealtimeUpdate = {
  as_of: ApiTime;
  is_fresh: boolean;
  visitors: number;
};

export type Reauthentication = {
  password?: string | null;
  totp?: string | null;
};

export type RebalanceDocument = {
  done: boolean;
  moves: GroupMoveDocument[];
  text: string;
  waiting: number;
};

export type RecordOrigin = {
  id: number;
  made_at: ApiTime;
  made_by: string | null;
};

export type RecoveryCodeList = {
  recovery_codes: string[];
};

export type RemovedGoal = {
  id: TextId;
};

export type RemovedMember = {
  holdings?: Holding[];
  id: number;
};

export type RemovedRecord = {
  id: number;
};

export type ReplicaBuildDocument = {
  error: string | null;
  events: number | null;
  is_complete: boolean;
  node: TextId;
  progress: number;
};

export type ReplicaDocument = {
  applied: number | null;
  lag: number | null;
  matched: number | null;
  node: number;
  voter: boolean | null;
};

export type RevenueDocument = {
  amount: string;
  currency: string;
  rate?: string;
  rate_currency?: string;
};

export type RevenueInput = {
  amount: unknown;
  currency: string;
  rate?: unknown;
};

export type RingChange = {
  replicas_max: number;
};

export type RingDocument = {
  feature_gate: number;
  feature_level: number;
  groups: RingGroupDocument[];
  nodes: RingNodeDocument[];
  plan: RebalanceDocument;
  replicas_max: number;
  reprocessing?: ActiveBuildDocument[];
};

export type RingGroupDocument = {
  applied: number | null;
  committed: number | null;
  group: number;
  hosts: number[];
  lacks_replicas?: boolean;
  last: number | null;
  leader: number | null;
  learners: number[];
  replicas: ReplicaDocument[];
  settled: boolean;
  target: number[];
  term: number | null;
  unknown: string | null;
  voters: number[];
};

export type RingNodeDocument = {
  answered: ApiTime | null;
  clock_offset_ms: number | null;
  commit: string | null;
  disk_free_bytes: number | null;
  disk_full?: boolean;
  feature_level: number;
  grpc: string;
  health: string | null;
  heard: boolean;
  http: string;
  id: number;
  joined: ApiTime;
  leads: number;
  leads_metadata: boolean;
  peer: string;
  replicas: number;
  silent_because: string | null;
  spool_files: number | null;
  state: MembershipState;
  version: string | null;
  zone: string;
};

export type RingSettingsDocument = {
  replicas_max: number;
};

export type RoleChange = {
  role: MemberRole;
};

export type SegmentBucket = {
  label: string;
  metrics: (MetricCell | null)[];
};

export type SegmentDocument = RecordOrigin & {
  filters: StatsFilter[];
  name: string;
};

export type SegmentList = {
  segments: SegmentDocument[];
};

export type SegmentsOptions = {
  interval?: AnalysisInterval | null;
  metrics: string[];
  segments: StatsFilter[];
};

export type SegmentsRequest = AnalysisScope & SegmentsOptions;

export type SegmentsResponse = SegmentsResult & {
  comparison: SegmentsResult | null;
  meta: AnalysisMetadata;
};

export type SegmentsResult = {
  metrics: string[];
  segments: ComparedSegment[];
};

export type SessionDocument = {
  features: NodeFeature[];
  guest_scope?: GuestScope;
  name: string;
  scope: CallerScope;
  site: string | null;
  user?: UserDocument;
};

export type SetupCheckDocument = {
  counted: number;
  ignored: IgnoredEventsDocument[];
  shared_id: string | null;
};

export type SignInLinkDocument = {
  expires_seconds: number;
  url: string;
};

export type SignInOptions = {
  has_accounts: boolean;
  mail: boolean;
  sign_up: SignUpMode;
  sso: string | null;
  sso_required?: boolean;
};

export type SignInRequest = {
  code?: string | null;
  email?: string | null;
  key?: string | null;
  password?: string | null;
  totp?: string | null;
};

export type SignInResponse = {
  token?: string;
};

export type SignUpMode = "closed" | "invitation" | "open";

export type SiteBackfillDocument = {
  progress: number | null;
  reason: string | null;
  site: string;
  state: string;
};

export type SiteDocument = {
  aliases: string[];
  allowed_origins: string[];
  allowed_query_parameters: string[];
  archive_days: number;
  check_origin: boolean;
  client_ids?: boolean;
  counted_referrers?: string[];
  created: ApiTime;
  currency?: string;
  domain: string;
  embed_origins?: string[];
  excluded_addresses?: string[];
  excluded_countries?: string[];
  excluded_hosts?: string[];
  excluded_paths?: string[];
  has_older_definitions?: boolean;
  has_unlimited_guests?: boolean;
  id: TextId;
  ignored_referrers?: string[];
  keep_source: boolean;
  keep_visits?: boolean;
  mask_urls?: boolean;
  obey_do_not_track: boolean;
  paused: boolean;
  property_keys: string[];
  public?: boolean;
  public_scope?: GuestScope;
  require_consent: boolean;
  role?: MemberRole;
  sales_need_key?: boolean;
  team?: TeamDocument;
  timezone: string;
  visit_timeout_minutes: number;
};

export type SiteList = {
  next?: string;
  overlooked_proxies?: string[];
  sites: SiteDocument[];
};

export type SiteOverview = {
  current: OverviewFigures;
  domain: string;
  previous: OverviewFigures;
  series: number[];
  tracking: TrackingState;
};

export type SitePatch = {
  aliases?: string[] | null;
  allowed_origins?: string[] | null;
  allowed_query_parameters?: string[] | null;
  archive_days?: number | null;
  check_origin?: boolean | null;
  client_ids?: boolean | null;
  counted_referrers?: string[] | null;
  currency?: string | null;
  domain?: string | null;
  embed_origins?: string[] | null;
  excluded_addresses?: string[] | null;
  excluded_countries?: string[] | null;
  excluded_hosts?: string[] | null;
  excluded_paths?: string[] | null;
  ignored_referrers?: string[] | null;
  keep_source?: boolean | null;
  keep_visits?: boolean | null;
  mask_urls?: boolean | null;
  obey_do_not_track?: boolean | null;
  paused?: boolean | null;
  property_keys?: string[] | null;
  public?: boolean | null;
  public_scope?: GuestScope | null;
  require_consent?: boolean | null;
  sales_need_key?: boolean | null;
  timezone?: string | null;
  visit_timeout_minutes?: number | null;
};

export type SiteTransfer = {
  keep?: HoldingKind[];
  team: number;
};

export type SiteUsage = {
  events: number;
  events_per_month: number;
  former?: boolean;
  month: string;
  pageviews: number;
  site: string;
  suspended: boolean;
  team?: number;
};

export type SourceDocument = RecordOrigin & {
  has_secret: boolean;
  instructions: SourceInstruction[];
  is_shared: boolean;
  public_id: string;
  vendor: SourceVendor;
};

export type SourceInstruction = {
  client: string;
  code: string;
};

export type SourceList = {
  sources: SourceDocument[];
};

export type SourcePatch = {
  secret: string | null;
};

export type SourceVendor = "ga4" | "ga4_property" | "segment" | "posthog" | "amplitude" | "mixpanel" | "snowplow" | "matomo" | "umami";

export type SplitDocument = {
  child: number;
  parent: number;
  stage: string;
};

export type SsoRedirect = {
  url: string;
};

export type StateHashesDocument = {
  groups: GroupHashesDocument[];
};

export type StatsComparison = {
  change: (number | null)[];
  dimensions: string[];
  metrics: (MetricCell | null)[];
};

export type StatsFilter = unknown;

export type StatsGoal = {
  name: string;
  since: string;
};

export type StatsMetadata = {
  approximate: MetricEstimate[];
  as_of: string;
  as_of_unix_ms: number;
  comparison_date_range?: [string, string];
  date_range: [string, string];
  expired_before?: string;
  generation: number;
  goals?: StatsGoal[];
  imported_dates?: string[][];
  imports_included: boolean;
  imports_skip_reason?: string;
  imports_warning?: string;
  index: number;
  interval?: string;
  is_exact: boolean;
  is_fresh: boolean;
  metrics_without_imports?: string[];
  missing_events_max?: number;
  notes?: string[];
  pending_late: number;
  remainder?: StatsRemainder;
  session: string;
  time_labels?: string[];
  timezone: string;
  total_rows?: number;
  unlisted_events?: number;
};

export type StatsOptions = {
  compare?: DateRangeSpec | null;
  empty_buckets?: boolean;
  exact?: boolean;
  imports?: boolean;
  imports_meta?: boolean;
  time_labels?: boolean;
  total_rows?: boolean;
  trim_relative_date_range?: boolean;
  unrounded?: boolean;
};

export type StatsPagination = {
  limit?: number;
  offset?: number;
};

export type StatsQueryEcho = {
  date_range: [string, string];
  dimensions: string[];
  filters: StatsFilter[];
  include: StatsOptions;
  metrics: string[];
  order_by: [string, string][];
  pagination: StatsPagination;
  site_id: string;
};

export type StatsRemainder = {
  dimension: string;
  label: string;
  values_max: number;
};

export type StatsRequest = {
  date?: string | null;
  date_range: DateRangeSpec;
  dimensions?: string[];
  filters?: StatsFilter[];
  generation?: number | null;
  include?: StatsOptions;
  metrics: string[];
  order_by?: [string, string][] | null;
  pagination?: StatsPagination;
  session?: string | null;
  site_id: string;
};

export type StatsResponse = {
  meta: StatsMetadata;
  query: StatsQueryEcho;
  results: StatsRow[];
};

export type StatsRow = {
  comparison?: StatsComparison;
  dimensions: string[];
  metrics: (MetricCell | null)[];
};

export type StatusDocument = {
  archive: ArchiveHealthDocument;
  collecting: IngestProblemsDocument;
  groups: LocalGroupDocument[];
  ingest: string;
  last_backup: LastBackupDocument | null;
  lists: BundledListDocument[];
  metadata: MetadataReplicaDocument | null;
  mirror: MirrorDocument | null;
  node: NodeUsageDocument;
  renewals: BackfillsDocument;
  state: string;
  summary: HealthSummaryDocument;
  version: string;
};

export type SubscriptionLine = EventLine | CursorLine | ErrorBody;

export type SuggestedFunnel = {
  labels: string[];
  steps: StatsFilter[];
};

export type SuggestionOptions = {
  conversion?: StatsFilter | null;
};

export type SuggestionRequest = AnalysisScope & SuggestionOptions;

export type SuggestionResponse = SuggestedFunnel & {
  comparison: SuggestedFunnel | null;
  meta: AnalysisMetadata;
};

export type TeamDocument = {
  id: number;
  name: string;
  role: MemberRole | null;
};

export type TeamName = {
  name: string;
};

export type TeamPage = {
  next: string | null;
  teams: TeamDocument[];
};

export type TeamUsage = {
  events: number;
  events_per_month: number;
  suspended: boolean;
  teams: number;
};

export type TextId = string;

export type TotalsReceipt = {
  days: number;
  dimensions: string[];
  from: string;
  has_site_totals: boolean;
  import: string | null;
  notes: string[];
  rows: number;
  to: string;
};

export type TotpCode = {
  totp: string;
};

export type TotpSetupDocument = {
  secret: string;
  url: string;
};

export type TrackingState = "active" | "waiting" | "stopped" | "paused" | "suspended" | "unavailable";

export type UnparsedLineDocument = {
  lack?: string;
  line: number;
  text: string;
};

export type UsagePage = {
  next: number | null;
  sites: SiteUsage[];
};

export type UserDocument = {
  created: ApiTime;
  disabled: boolean;
  email: string;
  email_confirmed: boolean;
  has_password: boolean;
  has_sso?: boolean;
  has_totp: boolean;
  id: number;
  language: UserLanguage;
  name: string;
  operator: boolean;
  recovery_codes: number;
};

export type UserLanguage = "en" | "de";

export type UserPage = {
  next: string | null;
  users: UserDocument[];
};

export type UserPatch = {
  disabled?: boolean | null;
  email?: string | null;
  operator?: boolean | null;
  remove_totp?: boolean;
  sign_out?: boolean;
  unlink_sso?: boolean;
};

export type VerificationDocument = {
  began: ApiTime;
  checks: number;
  checks_done: number;
  findings: VerificationFinding[];
  finished: ApiTime | null;
};

export type VerificationFinding = {
  group: number | null;
  node: number | null;
  text: string;
};

export type VisitDocument = {
  channel_rule: string;
  dimensions: Record<string, string>;
  duration_seconds: number;
  events: VisitEventDocument[];
  more_events: number;
  person: string;
  source_rule: string;
  start: string;
  visitor: string;
};

export type VisitEventDocument = {
  items: string[];
  name: string;
  order_id: string | null;
  page: string;
  props: Record<string, string>;
  revenue: MoneyCell | null;
  search_term: string | null;
  status: VisitEventStatus;
  time: string;
};

export type VisitEventStatus = "counted" | "filtered" | "other_period";

export type VisitsOptions = {
  cell?: AnalysisCell | null;
  cursor?: string | null;
  limit?: number | null;
  metric?: string | null;
  order_id?: string | null;
  person?: string | null;
  user_id?: string | null;
  visitor?: string | null;
};

export type VisitsRequest = AnalysisScope & VisitsOptions;

export type VisitsResponse = VisitsResult & {
  comparison: VisitsResult | null;
  meta: AnalysisMetadata;
};

export type VisitsResult = {
  left_out: LeftOutCount[];
  next: string | null;
  total_visitors: number;
  total_visits: number;
  visits: VisitDocument[];
};

export type WebhookBodyFormat = "json" | "discord" | "teams" | "google_chat";

export type WebhookTestResult = {
  error: string | null;
  is_sent: boolean;
};

export const metricCatalog = {
  visitors: { unit: "count", aggregation: "distinct", isLowerBetter: false },
  visits: { unit: "count", aggregation: "sum", isLowerBetter: false },
  pageviews: { unit: "count", aggregation: "sum", isLowerBetter: false },
  views_per_visit: { unit: "number", aggregation: "mean", isLowerBetter: false },
  bounce_rate: { unit: "percent", aggregation: "rate", isLowerBetter: true },
  visit_duration: { unit: "seconds", aggregation: "mean", isLowerBetter: false },
  events: { unit: "count", aggregation: "sum", isLowerBetter: false },
  scroll_depth: { unit: "percent", aggregation: "mean", isLowerBetter: false },
  percentage: { unit: "percent", aggregation: "share", isLowerBetter: false },
  conversion_rate: { unit: "percent", aggregation: "share", isLowerBetter: false },
  average_revenue: { unit: "money", aggregation: "mean", isLowerBetter: false },
  total_revenue: { unit: "money", aggregation: "sum", isLowerBetter: false },
  time_on_page: { unit: "seconds", aggregation: "mean", isLowerBetter: false },
  engaged_visits: { unit: "count", aggregation: "sum", isLowerBetter: false },
  group_conversion_rate: { unit: "percent", aggregation: "share", isLowerBetter: false },
  bounces: { unit: "count", aggregation: "sum", isLowerBetter: true },
  visit_pageviews: { unit: "count", aggregation: "sum", isLowerBetter: false },
  total_visit_duration: { unit: "seconds", aggregation: "sum", isLowerBetter: false },
  users: { unit: "count", aggregation: "distinct", isLowerBetter: false },
  lcp_p75: { unit: "milliseconds", aggregation: "percentile", isLowerBetter: true },
  inp_p75: { unit: "milliseconds", aggregation: "percentile", isLowerBetter: true },
  cls_p75: { unit: "score", aggregation: "percentile", isLowerBetter: true },
  orders: { unit: "count", aggregation: "sum", isLowerBetter: false },
  average_order_value: { unit: "money", aggregation: "mean", isLowerBetter: false },
  gross_revenue: { unit: "money", aggregation: "sum", isLowerBetter: false },
  refunds: { unit: "money", aggregation: "sum", isLowerBetter: true },
  net_revenue: { unit: "money", aggregation: "sum", isLowerBetter: false },
  item_quantity: { unit: "count", aggregation: "sum", isLowerBetter: false },
  item_revenue: { unit: "money", aggregation: "sum", isLowerBetter: false },
  buyers: { unit: "count", aggregation: "distinct", isLowerBetter: false },
} as const;

export type ApiMetric = keyof typeof metricCatalog;

export const dimensionScopes = {
  "time": "time",
  "time:minute": "time",
  "time:hour": "time",
  "time:day": "time",
  "time:week": "time",
  "time:month": "time",
  "time:weekday": "time",
  "time:hour_of_day": "time",
  "event:page": "event",
  "event:hostname": "event",
  "event:name": "event",
  "event:goal": "event",
  "event:props": "event",
  "event:props:NAME": "event",
  "event:revenue": "event",
  "event:currency": "event",
  "event:title": "event",
  "event:search_term": "event",
  "item:id": "item",
  "item:name": "item",
  "item:category": "item",
  "item:variant": "item",
  "visit:entry_page": "visit",
  "visit:exit_page": "visit",
  "visit:entry_page_hostname": "visit",
  "visit:exit_page_hostname": "visit",
  "visit:referrer": "visit",
  "visit:source": "visit",
  "visit:channel": "visit",
  "visit:utm_source": "visit",
  "visit:utm_medium": "visit",
  "visit:utm_campaign": "visit",
  "visit:utm_content": "visit",
  "visit:utm_term": "visit",
  "visit:country": "visit",
  "visit:country_name": "visit",
  "visit:region": "visit",
  "visit:region_name": "visit",
  "visit:city": "visit",
  "visit:city_name": "visit",
  "visit:browser": "visit",
  "visit:browser_version": "visit",
  "visit:os": "visit",
  "visit:os_version": "visit",
  "visit:device": "visit",
  "visit:screen": "visit",
  "visit:language": "visit",
  "visit:visitor_type": "visit",
  "visit:number": "visit",
  "visit:first_source": "visit",
} as const;

export type ApiDimension = keyof typeof dimensionScopes;
