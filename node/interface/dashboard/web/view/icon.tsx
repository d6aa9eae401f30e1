// Small line icons for controls, devices and channels.

const paths = {
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9ZM10.4 10.4 14 14",
  share: "M8 10V2M5 4.8 8 2l3 2.8M3 8.5V13a1 1 0 0 0 1 1h8a1 1 0 0 0 1-1V8.5",
  more: "M3 7.6v.8M8 7.6v.8M13 7.6v.8",
  plus: "M8 3.5v9M3.5 8h9",
  left: "M10 3 5 8l5 5",
  right: "m6 3 5 5-5 5",
  check: "m3 8.5 3.5 3.5L13 4.5",
  desktop: "M2.5 3h11a.5.5 0 0 1 .5.5v7a.5.5 0 0 1-.5.5h-11a.5.5 0 0 1-.5-.5v-7a.5.5 0 0 1 .5-.5ZM5.5 13.5h5",
  phone: "M5.5 1.5h5a1 1 0 0 1 1 1v11a1 1 0 0 1-1 1h-5a1 1 0 0 1-1-1v-11a1 1 0 0 1 1-1ZM7.5 12h1",
  tablet: "M3.5 1.5h9a1 1 0 0 1 1 1v11a1 1 0 0 1-1 1h-9a1 1 0 0 1-1-1v-11a1 1 0 0 1 1-1ZM7.5 12h1",
  globe: "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2ZM2 8h12M8 2c-3 3.5-3 8.5 0 12 3-3.5 3-8.5 0-12Z",
  arrow: "M2 8h8M7 5l3 3-3 3M13.5 3v10",
  link: "M6.5 9.5l3-3M7.5 4.2l1-1a3 3 0 0 1 4.3 4.3l-1 1M8.5 11.8l-1 1a3 3 0 0 1-4.3-4.3l1-1",
  mail: "M2 3.5h12v9H2ZM2 4.5l6 4.5 6-4.5",
  chat: "M2.5 3h11v8H7l-3 2.5V11H2.5Z",
  video: "M4.5 2.8v10.4L13 8Z",
  tag: "M2 2h5.5L14 8.5 8.5 14 2 7.5ZM5 4.9v.2",
  spark: "M8 2c.5 3.5 2.5 5.5 6 6-3.5.5-5.5 2.5-6 6-.5-3.5-2.5-5.5-6-6 3.5-.5 5.5-2.5 6-6Z",
  compass: "M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13ZM10.8 5.2 9 9l-3.8 1.8L7 7Z",
  window: "M2.5 2.5h11v11h-11ZM8 2.5v11M2.5 8h11",
};

export type IconName = keyof typeof paths;

export function Icon(props: { name: IconName }) {
  return (
    <svg class={"icon is-" + props.name} viewBox="0 0 16 16" aria-hidden="true">
      <path d={paths[props.name]} />
    </svg>
  );
}
