// The controls and the request that file imports share.

import { type Accessor, createEffect, onCleanup } from "solid-js";
import type { Client } from "../api/client";
import { errorDetail, invalid, type RequestOptions, request } from "../api/http";
import { setLeaveQuestion } from "../app/router";
import { plainName } from "../model/names";
import { Control, Select } from "./fields";
import { uploadText as text } from "./upload_text";

/** Posts raw bytes and parses the JSON response. */
export const upload = <Result,>(client: Client, path: string, body: BodyInit, options: RequestOptions): Promise<Result> =>
  request("POST", path, options, (path, init) =>
    client.fetch(path, { ...init, body, headers: { "Content-Type": "application/octet-stream" } }),
  );

export function checkSize(file: File, mebibytesMax: number): void {
  if (file.size > mebibytesMax * 2 ** 20) throw invalid(text.tooLarge(plainName(file.name), mebibytesMax));
}

/** Replaces the command-line options in a message from the node with the labels of their fields. */
export const withFieldNames = (message: string): string =>
  message
    .replaceAll("--date-order", `“${text.dateOrder}”`)
    .replaceAll("--decimal-mark", `“${text.decimalMark}”`)
    .replaceAll("--currency", `“${text.currency}”`);

/** Returns an error that names the file. The node's English cause is kept in every language, because it names the line. */
export function fileError(file: File, error: unknown): unknown {
  const cause = errorDetail(error);
  return cause ? invalid(plainName(text.failed(file.name, withFieldNames(cause)))) : error;
}

/** Asks for confirmation before the user leaves the page while `isRunning` is true. */
export function confirmLeaving(isRunning: Accessor<boolean>, question: string): void {
  createEffect(() => {
    if (!isRunning()) return;
    const warn = (event: Event): void => event.preventDefault();
    addEventListener("beforeunload", warn);
    setLeaveQuestion(question);
    onCleanup(() => {
      removeEventListener("beforeunload", warn);
      setLeaveQuestion(null);
    });
  });
}

export function FileField(props: {
  label: string;
  hint: string;
  multiple?: boolean;
  disabled?: boolean;
  onChange: (files: File[]) => void;
}) {
  return (
    <Control label={props.label} hint={props.hint}>
      {(link) => (
        <input
          {...link}
          type="file"
          multiple={props.multiple}
          disabled={props.disabled}
          onChange={(event) => props.onChange([...(event.currentTarget.files ?? [])])}
        />
      )}
    </Control>
  );
}

/** How a file spells dates and numbers. The node detects an empty setting. */
export type Notation = { date_order: string; decimal_mark: string };

export const detectedNotation: Notation = { date_order: "", decimal_mark: "" };

const optionsOf = (...values: ("dmy" | "mdy" | "point" | "comma")[]) => [
  { value: "", label: text.detect },
  ...values.map((value) => ({ value, label: text[value] })),
];

export function NotationFields(props: { value: Notation; onChange: (value: Notation) => void }) {
  return (
    <>
      <Select
        label={text.dateOrder}
        options={optionsOf("dmy", "mdy")}
        value={props.value.date_order}
        onChange={(date_order) => props.onChange({ ...props.value, date_order })}
      />
      <Select
        label={text.decimalMark}
        options={optionsOf("point", "comma")}
        value={props.value.decimal_mark}
        onChange={(decimal_mark) => props.onChange({ ...props.value, decimal_mark })}
      />
    </>
  );
}
