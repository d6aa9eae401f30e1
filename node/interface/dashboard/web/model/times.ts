// Formats the times of accounts and memberships. They belong to no site, so they use the browser's time zone.

import { locale } from "./format";

export const formatDate = (time: string): string => new Date(time).toLocaleDateString(locale, { dateStyle: "medium" });

export const formatDateTime = (time: string): string => new Date(time).toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" });
