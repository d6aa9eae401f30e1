// The fields for credentials, with the attributes that password managers rely on.

import { hasCode, hasStatus, invalid } from "../api/http";
import { Field } from "../kit/fields";
import { errorText } from "../text/errors";
import type { Session } from "../view/session";
import { signInText as text } from "./text";

interface Props {
  value: string;
  onInput: (value: string) => void;
  label?: string;
  autofocus?: boolean;
}

export const EmailField = (props: Props & { readOnly?: boolean }) => (
  <Field label={text.email} type="email" name="email" autocomplete="username" required {...props} />
);

export const PasswordField = (props: Props) => (
  <Field label={text.password} type="password" name="password" autocomplete="current-password" spellcheck={false} required {...props} />
);

export const NewPasswordField = (props: Props) => (
  <Field
    label={text.newPassword}
    hint={text.newPasswordHint}
    type="password"
    name="new-password"
    autocomplete="new-password"
    spellcheck={false}
    required
    {...props}
  />
);

export const CodeField = (props: Props & { hint?: string; inputmode?: "numeric" }) => (
  <Field
    label={text.code}
    hint={text.codeHint}
    name="totp"
    autocomplete="one-time-code"
    autocapitalize="none"
    spellcheck={false}
    required
    {...props}
  />
);

/** Removes the spaces with which authenticator apps group the digits. */
export const compactCode = (code: string): string => code.replace(/\s/g, "");

/** Rethrows an error of a form without an email field, so that a wrong password is reported without mentioning the address. */
export function rethrowPasswordError(error: unknown): never {
  throw hasCode(error, "wrong_password") ? invalid(errorText.wrongPassword) : error;
}

/** Starts using the cookie that the previous request has set. */
export const adoptCookie = (session: Session): Promise<void> =>
  session.refresh().catch((error) => {
    throw hasStatus(error, 401) ? invalid(text.noCookie) : error;
  });
