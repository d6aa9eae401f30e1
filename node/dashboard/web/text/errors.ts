// The messages for failed requests.

import type { ErrorCode } from "../api/generated";
import { localized } from "./language";

const en = {
  noResponse: "The server is not responding. It may be restarting. Try again in a moment.",
  unreadable: "The server's response could not be read. Reload the page.",
  failedWithStatus: (status: string) => `The request failed with status ${status}.`,
  kinds: {
    invalid_request: "The input is not valid. Check it and try again.",
    unauthenticated: "You are no longer signed in.",
    forbidden: "You do not have permission to do this.",
    not_found: "This item no longer exists. Reload the page.",
    conflict: "This change conflicts with the current state. The name may already be in use.",
    too_large: "A size limit is exceeded. Shorten the input or remove other entries first.",
    rate_limited: "There were too many requests. Try again in a moment.",
    overloaded: "The server is busy. Try again in a moment.",
    storage_full: "The server has no free storage. Nothing was saved.",
    unavailable: "The server cannot respond right now. Try again in a moment, or choose a shorter period.",
    in_doubt: "The change may or may not have been saved. Reload the page to check.",
    internal: "An error occurred on the server. Try again later.",
  },
  codes: {
    wrong_password: "The email address or password is incorrect.",
    totp_required: "Enter the code from your authenticator app.",
    wrong_totp: "The code is incorrect or was already used. Enter the next one.",
    link_password_required: "This link needs a password.",
    too_many_attempts: "There were too many attempts. Wait a few minutes and try again.",
    sign_in_again: "Sign out and sign in again to make this change.",
    weak_password: "This password is too short or too easy to guess. Try several unrelated words.",
    invalid_email: "Enter a valid email address.",
    email_taken: "An account with this email address already exists.",
    invalid_link: "This link has expired or was already used.",
    wrong_recipient: "This invitation was sent to a different email address.",
    sign_up_closed: "New accounts cannot be created here. Ask your administrator for one.",
    no_mail: "Email is not set up. Ask your administrator.",
    last_owner: "A team needs an owner, and the service needs an operator. Give this role to another person first.",
    team_has_sites: "The team still has sites. Transfer or delete them first.",
    domain_taken: "Another site already uses this domain.",
    domain_not_proved: "The verification code was not found in the DNS record or the file. DNS changes can take a few minutes.",
    limit_reached: "The limit is reached. Remove an entry that you no longer need, or ask your administrator.",
  } satisfies Record<ErrorCode, string>,
  /** Replaces `wrong_password` in forms that have no email field. */
  wrongPassword: "The password is incorrect.",
};

export const errorText = localized(en, {
  noResponse: "Der Server antwortet nicht. Möglicherweise startet er gerade neu. Versuchen Sie es gleich noch einmal.",
  unreadable: "Die Antwort des Servers war nicht lesbar. Laden Sie die Seite neu.",
  failedWithStatus: (status) => `Die Anfrage ist mit dem Status ${status} fehlgeschlagen.`,
  kinds: {
    invalid_request: "Die Eingabe ist ungültig. Bitte prüfen Sie die Angaben.",
    unauthenticated: "Sie sind nicht mehr angemeldet.",
    forbidden: "Dafür fehlt Ihnen die Berechtigung.",
    not_found: "Dieser Eintrag existiert nicht mehr. Laden Sie die Seite neu.",
    conflict: "Die Änderung passt nicht zum aktuellen Stand. Möglicherweise ist der Name schon vergeben.",
    too_large: "Eine Größenbeschränkung ist überschritten. Kürzen Sie die Eingabe, oder entfernen Sie zuerst andere Einträge.",
    rate_limited: "Es gab zu viele Anfragen. Versuchen Sie es gleich noch einmal.",
    overloaded: "Der Server ist ausgelastet. Versuchen Sie es gleich noch einmal.",
    storage_full: "Der Server hat keinen freien Speicherplatz. Es wurde nichts gespeichert.",
    unavailable: "Der Server kann gerade nicht antworten. Versuchen Sie es gleich noch einmal, oder wählen Sie einen kürzeren Zeitraum.",
    in_doubt: "Es ist unklar, ob die Änderung gespeichert wurde. Laden Sie die Seite neu, um es zu prüfen.",
    internal: "Auf dem Server ist ein Fehler aufgetreten. Versuchen Sie es später noch einmal.",
  },
  codes: {
    wrong_password: "Die E-Mail-Adresse oder das Passwort ist falsch.",
    totp_required: "Geben Sie den Code aus Ihrer Authenticator-App ein.",
    wrong_totp: "Der Code ist falsch oder wurde schon verwendet. Geben Sie den nächsten ein.",
    link_password_required: "Dieser Link erfordert ein Passwort.",
    too_many_attempts: "Es gab zu viele Versuche. Warten Sie einige Minuten, und versuchen Sie es erneut.",
    sign_in_again: "Melden Sie sich ab und wieder an, um diese Änderung vorzunehmen.",
    weak_password: "Dieses Passwort ist zu kurz oder zu leicht zu erraten. Verwenden Sie mehrere Wörter ohne Zusammenhang.",
    invalid_email: "Geben Sie eine gültige E-Mail-Adresse ein.",
    email_taken: "Ein Konto mit dieser E-Mail-Adresse existiert bereits.",
    invalid_link: "Dieser Link ist abgelaufen oder wurde schon verwendet.",
    wrong_recipient: "Diese Einladung wurde an eine andere E-Mail-Adresse gesendet.",
    sign_up_closed: "Hier können keine neuen Konten erstellt werden. Wenden Sie sich an Ihren Administrator.",
    no_mail: "Der E-Mail-Versand ist nicht eingerichtet. Wenden Sie sich an Ihren Administrator.",
    last_owner:
      "Ein Team braucht einen Inhaber, und der Dienst braucht einen Betreiber. Geben Sie diese Rolle zuerst einer anderen Person.",
    team_has_sites: "Das Team hat noch Websites. Übertragen oder löschen Sie diese zuerst.",
    domain_taken: "Eine andere Website verwendet diese Domain bereits.",
    domain_not_proved:
      "Der Bestätigungscode wurde weder im DNS-Eintrag noch in der Datei gefunden. DNS-Änderungen können einige Minuten dauern.",
    limit_reached: "Die Höchstzahl ist erreicht. Entfernen Sie einen Eintrag, oder wenden Sie sich an Ihren Administrator.",
  },
  wrongPassword: "Das Passwort ist falsch.",
});
