// The tables of nodes, groups and jobs on the ring status page.

import { createMemo, createSignal, Index, type JSX } from "solid-js";
import type { RingSnapshot } from "../api/ring";
import { groupRows, jobs, nodeRows } from "../model/ring";
import { ringText } from "../text/ring";
import { Show } from "./conditional";

const groupsMax = 8;

/** A card with a table. The heading also labels the table. */
function TableCard(props: {
  name: string;
  title: string;
  isEmpty?: boolean;
  columns: { name: string; isMinor?: boolean }[];
  children: JSX.Element;
  foot?: JSX.Element;
}) {
  return (
    <section class="card facts" data-testid={"ring-" + props.name}>
      <h2 class="panel-title" id={"ring-" + props.name}>
        {props.title}
      </h2>
      <Show when={!props.isEmpty}>
        <table aria-labelledby={"ring-" + props.name}>
          <thead>
            <tr>
              <Index each={props.columns}>
                {(column) => (
                  <th scope="col" classList={{ "is-minor": column().isMinor }}>
                    {column().name}
                  </th>
                )}
              </Index>
            </tr>
          </thead>
          <tbody>{props.children}</tbody>
        </table>
      </Show>
      {props.foot}
    </section>
  );
}

export function Nodes(props: { snapshot: RingSnapshot }) {
  const { node, state, version, disk, leads, replicaNodes: copies } = ringText.columns;
  return (
    <TableCard
      name="nodes"
      title={ringText.nodes}
      columns={[
        { name: node },
        { name: state },
        { name: version, isMinor: true },
        { name: disk },
        { name: leads, isMinor: true },
        { name: copies, isMinor: true },
      ]}
    >
      <Index each={nodeRows(props.snapshot)}>
        {(row) => (
          <tr data-node={row().id}>
            <th scope="row">
              {row().id}
              <small>{row().address}</small>
            </th>
            <td>
              <span classList={{ "is-bad": !row().isHealthy }}>{row().state}</span>
              <Index each={row().remarks}>{(remark) => <small>{remark()}</small>}</Index>
            </td>
            <td class="is-minor">{row().version}</td>
            <td class="is-short" classList={{ "is-bad": row().isFull }}>
              {row().disk}
              <Show when={row().isFull}>
                <small>{ringText.diskFull}</small>
              </Show>
            </td>
            <td class="is-minor">{row().leads}</td>
            <td class="is-minor">{row().replicas}</td>
          </tr>
        )}
      </Index>
    </TableCard>
  );
}

export function Groups(props: { snapshot: RingSnapshot }) {
  const [isOpen, setOpen] = createSignal(false);
  const rows = createMemo(() => groupRows(props.snapshot));
  const unhealthyCount = (): number => rows().filter(({ isHealthy }) => !isHealthy).length;
  const shown = () => (isOpen() ? rows() : rows().slice(0, Math.min(unhealthyCount(), groupsMax)));
  const { group, replicasOn, leader, lag } = ringText.columns;
  return (
    <TableCard
      name="groups"
      title={
        unhealthyCount() > 0 ? ringText.groups.someUnhealthy(unhealthyCount(), rows().length) : ringText.groups.allHealthy(rows().length)
      }
      columns={[{ name: group }, { name: replicasOn }, { name: leader }, { name: lag }]}
      isEmpty={shown().length === 0}
      foot={
        <Show when={isOpen() || rows().length > shown().length}>
          <div class="panel-foot">
            <button type="button" class="quiet" aria-expanded={isOpen()} onClick={() => setOpen(!isOpen())}>
              {isOpen() ? ringText.groups.fewer : ringText.groups.showAll(rows().length)}
            </button>
          </div>
        </Show>
      }
    >
      <Index each={shown()}>
        {(row) => (
          <tr>
            <th scope="row">{row().name}</th>
            <td classList={{ "is-bad": !row().isHealthy }}>
              {row().replicaNodes}
              <Show when={row().reason}>{(reason) => <small>{reason()}</small>}</Show>
            </td>
            <td>{row().leader}</td>
            <td>{row().lag}</td>
          </tr>
        )}
      </Index>
    </TableCard>
  );
}

export function Jobs(props: { snapshot: RingSnapshot }) {
  return (
    <TableCard name="jobs" title={ringText.jobs.title} columns={[{ name: ringText.columns.job }, { name: ringText.columns.state }]}>
      <Index each={jobs(props.snapshot)}>
        {(job) => (
          <tr>
            <th scope="row">{job().label}</th>
            <td classList={{ "is-bad": job().isFailing }}>{job().state}</td>
          </tr>
        )}
      </Index>
    </TableCard>
  );
}
