// The dashboard's texts, under the names by which the tests use them.

export { accountText as account } from "../../../web/account/text";
export { adminText as admin } from "../../../web/admin/text";
export { attributionText as attribution } from "../../../web/analyses/attribution/text";
export { compareText as compare } from "../../../web/analyses/compare/text";
export { experimentsText as experiments } from "../../../web/analyses/experiments/text";
export { funnelsText as funnels } from "../../../web/analyses/funnels/text";
export { journeysText as journeys } from "../../../web/analyses/journeys/text";
export { retentionText as retention } from "../../../web/analyses/retention/text";
export { analysesText as analyses } from "../../../web/analyses/text";
export { linkText as link } from "../../../web/auth/link_text";
export { signInText as signIn } from "../../../web/auth/text";
export { changesText as changes } from "../../../web/changes/text";
export { homeText as home } from "../../../web/home/text";
export { holdingsText as holdings } from "../../../web/kit/holdings_text";
export { membersText as members } from "../../../web/kit/members_text";
export { uploadText as upload } from "../../../web/kit/upload_text";
export { reportsText as reports } from "../../../web/reports/text";
export { explain as dropReason } from "../../../web/site/reasons";
export { scopeText as scope } from "../../../web/site/records/scope_text";
export { recordsText as records } from "../../../web/site/records/text";
export {
  keysText as keys,
  membersText as siteMembers,
  ownershipText as ownership,
  sharingText as sharing,
} from "../../../web/site/settings/text/access";
export { exportText as eventExport, importText as logImport, lookupText as lookup } from "../../../web/site/settings/text/data";
export {
  differenceText as difference,
  reprocessingText as reprocessing,
  usageText as usage,
} from "../../../web/site/settings/text/history";
export { importsText as fileImport } from "../../../web/site/settings/text/imports";
export { privacyText as privacy } from "../../../web/site/settings/text/privacy";
export { alertsText as alerts, goalsText as goals } from "../../../web/site/settings/text/reports";
export { sectionsText as sections } from "../../../web/site/settings/text/sections";
export { sourcesText as sources, vendorsText as vendors } from "../../../web/site/settings/text/sources";
export { exclusionsText as exclusions, generalText as general, trackingText as tracking } from "../../../web/site/settings/text/tracking";
export { setupText as setup } from "../../../web/site/setup/text";
export { teamText as team } from "../../../web/team/text";
export { text as common } from "../../../web/text";
export { appText as app } from "../../../web/text/app";
export { errorText as errors } from "../../../web/text/errors";
export { ringText as ring } from "../../../web/text/ring";
export { visitsText as visits } from "../../../web/visits/text";
