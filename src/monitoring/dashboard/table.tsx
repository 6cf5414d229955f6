// Tables and form fields. The server sorts, filters and pages the rows, which limits the size of a page.

import type { ComponentChildren, JSX } from "preact";

export interface Column<Row> {
  readonly title: string;
  /** The endpoint's name for this sort order. Absent if the column cannot be sorted. */
  readonly sort?: string;
  readonly isFigure?: boolean;
  cell(row: Row): ComponentChildren;
}

/** Returns a right-aligned column for numbers. */
export function figure<Row>(
  title: string,
  cell: (row: Row) => ComponentChildren,
  sort?: string,
): Column<Row> {
  return { title, isFigure: true, cell, ...(sort === undefined ? {} : { sort }) };
}

export interface TableProps<Row> {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly empty: string;
  keyOf(row: Row): string | number;
  readonly sort?: string;
  onSort?(name: string): void;
}

export function Table<Row>(props: TableProps<Row>): JSX.Element {
  const { label, columns, rows, empty, keyOf } = props;
  if (rows.length === 0) return <p class="empty">{empty}</p>;
  return (
    <div class="table">
      <Sorting {...props} />
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map((column) => (
              <Head key={column.title} {...props} column={column} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)}>
              {columns.map(({ title, isFigure, cell }) => (
                <td key={title} data-label={title} class={isFigure === true ? "figure" : ""}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** A selector for the sort order on narrow screens, where the table has no header row. */
function Sorting<Row>({ columns, sort = "", onSort }: TableProps<Row>): JSX.Element | null {
  if (onSort === undefined) return null;
  const choices = columns.flatMap(({ title, sort: name }) =>
    name === undefined ? [] : [[name, title] as const],
  );
  return (
    <div class="sorting">
      <Choice label="Sort by" value={sort} choices={choices} onValue={onSort} />
    </div>
  );
}

function Head<Row>({ column, sort, onSort }: TableProps<Row> & { column: Column<Row> }): JSX.Element {
  const { title, isFigure, sort: name } = column;
  const style = isFigure === true ? "figure" : "";
  if (name === undefined || onSort === undefined) {
    return (
      <th scope="col" class={style}>
        {title}
      </th>
    );
  }
  const isSorted = sort === name;
  return (
    <th
      scope="col"
      class={style}
      aria-sort={isSorted ? (isFigure === true ? "descending" : "ascending") : "none"}
    >
      <button type="button" onClick={() => onSort(name)}>
        {title}
        <span aria-hidden="true">{isSorted ? (isFigure === true ? " ▾" : " ▴") : ""}</span>
      </button>
    </th>
  );
}

export interface PagerProps {
  readonly offset: number;
  readonly limit: number;
  readonly total: number;
  readonly what: string;
  onOffset(offset: number): void;
}

export function Pager({ offset, limit, total, what, onOffset }: PagerProps): JSX.Element {
  const last = Math.min(total, offset + limit);
  return (
    <p class="pager">
      <span role="status">{total === 0 ? `No ${what}` : `${offset + 1}–${last} of ${total} ${what}`}</span>
      <button type="button" disabled={offset === 0} onClick={() => onOffset(Math.max(0, offset - limit))}>
        Back
      </button>
      <button type="button" disabled={last >= total} onClick={() => onOffset(offset + limit)}>
        Next
      </button>
    </p>
  );
}

export interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly hint?: string;
  readonly list?: string;
  onValue(value: string): void;
  readonly onFocus?: (() => void) | undefined;
}

export function Field({ label, value, hint, list, onValue, onFocus }: FieldProps): JSX.Element {
  return (
    <label class="field">
      <span>{label}</span>
      <input
        type="search"
        value={value}
        placeholder={hint}
        list={list}
        maxLength={500}
        spellcheck={false}
        autocomplete="off"
        dir="auto"
        onFocus={onFocus}
        onInput={(event) => onValue(event.currentTarget.value)}
      />
    </label>
  );
}

export interface ChoiceProps<Value extends string> {
  readonly label: string;
  readonly value: Value;
  /** A value without a title is shown as it is. */
  readonly choices: readonly (Value | readonly [value: Value, title: string])[];
  onValue(value: NoInfer<Value>): void;
}

export function Choice<Value extends string>(props: ChoiceProps<Value>): JSX.Element {
  const { label, value, choices, onValue } = props;
  const titled = choices.map((each) => (typeof each === "string" ? [each, each] : each));
  return (
    <label class="field">
      <span>{label}</span>
      <select value={value} onChange={(event) => onValue(event.currentTarget.value as Value)}>
        {titled.map(([name, title]) => (
          <option key={name} value={name}>
            {title}
          </option>
        ))}
      </select>
    </label>
  );
}
